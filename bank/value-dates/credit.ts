// The order that credits an account as of an earlier day. Its money and its difference in interest
// are booked today, so closed days and their proofs don't change.
import {
  type Account,
  AccountFlag,
  ArchivedError,
  chain,
  formatId,
  type NewTransfer,
  type Transfer,
  TransferFlag,
} from '../../client/index.ts';
import { isLimitId } from '../../client/statement.ts';
import { blockOn } from '../basics/blocked.ts';
import { isBanksTransfer, isReservedId, TransferCode } from '../basics/chart.ts';
import { type Day, formatDay, parseDay } from '../basics/dates.ts';
import { derivedId } from '../basics/derived-id.ts';
import { BankError, reasonOf, refuse, refused } from '../basics/error.ts';
import { findRow } from '../basics/find-row.ts';
import { currentIdsOf } from '../customers/current.ts';
import { Deposit } from '../deposits/deposit.ts';
import { dayOfBooking, staleDay } from '../institution/calendar.ts';
import type { BankState, Institution } from '../institution/institution.ts';
import { needVersion } from '../institution/version.ts';
import { type DatedAmount, shiftsOf } from '../interest/value-shifts.ts';
import { idUsed } from '../loans/loan.ts';
import { assertId, assertOrder, type Order, type Receipt } from '../loans/order.ts';
import { nextVersion, READ_AGAIN, sendAsVersion, untilBooked } from '../loans/version.ts';
import { Overdraft } from '../overdrafts/overdraft.ts';
import { correctOverdraft } from './overdraft.ts';
import { correctSavings } from './savings.ts';

/** New money for a current or savings account, which counts for interest from `valueDay`. */
export interface DatedCredit extends Order {
  readonly accountId: bigint;
  readonly valueDay: Day;
  /** The spread (sharded) account that pays. @default the institution's cash */
  readonly from?: bigint | undefined;
}

/** A transfer that has credited a current or savings account, and should count from an earlier day. */
export interface DatedTransfer {
  readonly transferId: bigint;
  /** @default the value day in the transfer's note */
  readonly valueDay?: Day | undefined;
}

/** The result of a correction. Its `day` is the value day. */
export interface CreditReceipt extends Receipt {
  /**
   * What the periods that were already charged or posted give the customer, before tax, in minor
   * units. The running period's difference comes with its own charge or posting.
   */
  readonly interest: bigint;
  /** The tax withheld from `interest`. */
  readonly tax: bigint;
}

/** A credit that is to count from the days of its `parts`. */
interface Correction {
  readonly account: Account;
  readonly transferId: bigint;
  readonly parts: readonly DatedAmount[];
  /** The business day on which the credit was booked, or the credit to book with the correction. */
  readonly credit: Day | NewTransfer;
  /**
   * True for a refunded fee. The bank itself has booked its days, so they may precede the import of
   * the account.
   */
  readonly isFeeRefund?: boolean;
}

const WHAT = 'the credit';

/**
 * Credits an account as of an earlier day, or gives a booked credit its value date, and books the
 * difference in interest and tax. The customer then stands as if the money had come on that day.
 * Idempotent: each transfer is corrected once.
 */
export async function creditAsOf(
  institution: Institution,
  order: DatedCredit | DatedTransfer,
): Promise<CreditReceipt> {
  if ('transferId' in order) return correctTransfer(institution, order);
  assertOrder(order);
  const { ledger } = institution;
  const { id, accountId, amount, valueDay, from = institution.own('cash'), note } = order;
  assertId('account', accountId);
  assertId('from', from);
  const [account, payer] = await Promise.all([
    load(institution, 'account', accountId),
    load(institution, 'from', from),
  ]);
  if (!(payer.flags & AccountFlag.spread) || isReservedId(from))
    refuse(
      'from',
      'must be a spread account, such as cash; to pay from another account, book an ordinary transfer, and then correct its value day',
    );
  const credit = {
    ...{ id, debitAccountId: from, creditAccountId: accountId, amount, ledger: ledger.number },
    code: TransferCode.datedCredit,
    note: { ...note, valueDay: formatDay(valueDay) },
  };
  const parts = [{ day: valueDay, amount }];
  const receipt = await correct(institution, { account, transferId: id, parts, credit });
  if (!receipt.isNew && !(await isSame(institution, credit)))
    throw idUsed(id, 'used for something else');
  return receipt;
}

async function isSame({ client }: Institution, credit: NewTransfer): Promise<boolean> {
  const [booked] = await client.lookupTransfers([credit.id]);
  const fields = ['debitAccountId', 'creditAccountId', 'amount', 'code'] as const;
  return fields.every((field) => booked?.[field] === credit[field]);
}

async function correctTransfer(
  institution: Institution,
  order: DatedTransfer,
): Promise<CreditReceipt> {
  const { client, ledger } = institution;
  const { transferId } = order;
  assertId('transfer', transferId);
  const [transfer] = await client.lookupTransfers([transferId], { notes: true });
  const name = `transfer ${formatId(transferId)}`;
  if (transfer?.ledger !== ledger.number)
    throw new BankError(
      'order_unknown',
      `transfer: ${ledger.currency} has no ${name}; check the id`,
    );
  if (!isPayment(transfer))
    refuse('transfer', `${name} moves no money; if it is pending, name the transfer that posts it`);
  const noted = transfer.note?.valueDay;
  const day =
    order.valueDay ??
    (noted
      ? parseDay('value-day', noted)
      : refuse('value-day', `missing, and the note of ${name} has none`));
  return correctBooked(institution, transfer, [{ day, amount: transfer.amount }]);
}

/** Whether a transfer has moved a customer's money, unlike a hold, a void or a change of a limit. */
export function isPayment({ amount, flags, debitAccountId }: Transfer): boolean {
  const isPosted = (flags & (TransferFlag.pending | TransferFlag.voidPendingTransfer)) === 0;
  return isPosted && amount > 0n && !isLimitId(debitAccountId);
}

/** Makes the `parts` of a booked credit count from their days. Idempotent. */
export async function correctBooked(
  institution: Institution,
  { id: transferId, creditAccountId, timestamp }: Transfer,
  parts: readonly DatedAmount[],
  { isFeeRefund = false } = {},
): Promise<CreditReceipt> {
  const account = await load(institution, 'transfer', creditAccountId);
  // Between units, the account's unit has booked the transfer later than its timestamp says.
  const row = await findRow(
    institution.client,
    account.id,
    { from: timestamp, side: 'credits' },
    ({ id }) => id === transferId,
  );
  const credit = await dayOfBooking(
    institution,
    institution.unitOf(account.id),
    row!.bookedTimestamp,
  );
  return correct(institution, { account, transferId, parts, credit, isFeeRefund });
}

/**
 * Returns the id of the transfer of 0 that marks a credit as corrected. It is salted with a secret of
 * the bank, so that nobody can take it. Stored ids derive from this name, so it must never change.
 */
export function markerIdOf({ secret }: Institution, transferId: bigint): bigint {
  return derivedId(0, `${secret}/the value date of transfer ${transferId}`, 0);
}

function correct(institution: Institution, correction: Correction): Promise<CreditReceipt> {
  const { client } = institution;
  const id = markerIdOf(institution, correction.transferId);
  const day = Math.min(...correction.parts.map((one) => one.day));
  let isNew = false;
  return untilBooked(WHAT, async () => {
    const [marker] = await client.lookupTransfers([id]);
    if (marker === undefined) {
      isNew = await book(institution, await institution.present(), correction, {
        id,
        userData32: day,
      });
      return READ_AGAIN;
    }
    if (marker.userData32 !== day)
      throw new BankError(
        'id_used',
        `value-day: the transfer was corrected as of ${formatDay(marker.userData32)}, and can't be again`,
      );
    return {
      isNew,
      day,
      interest: BigInt.asIntN(128, marker.userData128),
      tax: BigInt.asIntN(64, marker.userData64),
    };
  });
}

/** Makes one attempt to book a correction with its `marker`. Returns false after a conflict. */
async function book(
  institution: Institution,
  present: BankState,
  { account, parts, credit, isFeeRefund }: Correction,
  marker: { readonly id: bigint; readonly userData32: Day },
): Promise<boolean> {
  const { today } = present;
  const [bookedOn, money] = typeof credit === 'number' ? [credit, []] : [today, [credit]];
  const deposit = savingsOf(institution, account);
  const firstDay = isFeeRefund
    ? institution.firstDay
    : (deposit?.contract.firstDay ?? (await firstValueDayOf(institution, account)));
  if (marker.userData32 < firstDay || marker.userData32 > bookedOn)
    refuse(
      'value-day',
      `must be from ${formatDay(firstDay)} to the booking day ${formatDay(bookedOn)}`,
    );
  const refusal = staleDay(institution, today, WHAT, 0) ?? blockOn(WHAT, money, [account]);
  if (refusal !== null) throw refusal;
  const shifts = shiftsOf(parts, bookedOn);
  const isClosed = (account.flags & AccountFlag.closed) !== 0;
  if (isClosed && money.length === 0 && shifts.length > 0) throw accountClosedError(bookedOn);
  await needVersion(institution, 4);
  const overdraft = await Overdraft.find(institution, present, account.id >> 64n);
  const version = overdraft && (await nextVersion(overdraft));
  const ofSavings = deposit && !isClosed ? await correctSavings(deposit, shifts, present) : null;
  const ofCurrent = ofSavings ? shiftsOf(ofSavings.paidOut, today) : shifts;
  const ofOverdraft =
    overdraft && ofCurrent.length > 0
      ? await correctOverdraft(overdraft, ofCurrent, present)
      : null;
  const record = {
    debitAccountId: institution.own('granted'),
    // A closed account refuses even a transfer of 0.
    creditAccountId: isClosed ? institution.own('accrued') : account.id,
    amount: 0n,
    ...{ ledger: account.ledger, code: TransferCode.valueDated, ...marker },
    userData64: BigInt.asUintN(64, ofSavings?.tax ?? 0n),
    userData128: BigInt.asUintN(128, (ofSavings?.interest ?? 0n) + (ofOverdraft?.interest ?? 0n)),
  };
  const all = [
    ...money,
    ...(ofSavings?.transfers ?? []),
    ...(ofOverdraft?.transfers ?? []),
    record,
  ];
  const results = await (ofOverdraft
    ? sendAsVersion(overdraft!, version!, all)
    : institution.client.createTransfers(chain(all)));
  if (results === READ_AGAIN) return false;
  const reason = reasonOf(results);
  const isIdTaken = money.length > 0 && /^(exists|id_)/.test(results[0]!.status);
  if (isIdTaken && (await institution.client.lookupTransfers([marker.id])).length === 0)
    throw idUsed(money[0]!.id, 'used for something else');
  if (reason === 'created' || reason.startsWith('exists')) return reason === 'created';
  throw refused(WHAT, results);
}

function accountClosedError(bookedOn: Day): BankError {
  return new BankError(
    'account_closed',
    `transfer: its account has been closed, so its interest can't be recomputed; pay the customer the difference by a plain transfer, and remove the credit from 'evenkeel day status' by repeating this order with the value day ${formatDay(bookedOn)}`,
  );
}

/**
 * Returns the earliest value day of a credit to a current account: the day on which its import was
 * booked, or else the institution's first day. The balances before an import are unknown, so their
 * interest can't be corrected.
 */
async function firstValueDayOf(institution: Institution, account: Account): Promise<Day> {
  const query = { code: TransferCode.accountImported, reversed: true };
  const imported = await findRow(institution.client, account.id, query, isBanksTransfer).catch(
    (error: unknown) => {
      if (!(error instanceof ArchivedError)) throw error;
      // The archive may hold an import, which usually has created the account.
      return { bookedTimestamp: account.timestamp };
    },
  );
  if (imported === undefined) return institution.firstDay;
  return dayOfBooking(institution, institution.unitOf(account.id), imported.bookedTimestamp);
}

/** Returns the savings deposit that `account` holds, or null for a current account. Throws for any other. */
function savingsOf(institution: Institution, account: Account): Deposit | null {
  if (currentIdsOf(institution, account.id >> 64n).includes(account.id)) return null;
  const deposit = Deposit.of(institution, account);
  if (deposit?.contract.maturity === null) return deposit;
  refuse(
    'account',
    `${formatId(account.id)} is neither a current nor a savings account, and only a credit to one of these can have a value day; for a loan use 'evenkeel loan correct'`,
  );
}

async function load({ client, ledger }: Institution, field: string, id: bigint): Promise<Account> {
  const [account] = await client.lookupAccounts([id]);
  if (account?.ledger === ledger.number) return account;
  throw new BankError(
    'account_unknown',
    `${field}: ${ledger.currency} has no account ${formatId(id)}; check the id`,
  );
}
