// The ledger can't make a chain depend on an account's loans, deposits and holds. So a hold with a timeout
// closes the account while they are read once more, and the chain that closes it for good begins by voiding
// that hold. An opening creates its accounts before it looks at the current account, so one of the two sees the other.
import assert from 'node:assert/strict';
import {
  AccountFlag,
  ArchivedError,
  chain,
  formatId,
  isChainDone,
  type NewTransfer,
  type Transfer,
  TransferFlag,
  voidOf,
} from '../../client/index.ts';
import { isLimitId } from '../../client/statement.ts';
import { isBanksTransfer, isReservedId, TransferCode } from '../basics/chart.ts';
import { type Day, formatDay } from '../basics/dates.ts';
import { BankError, reasonOf, refused } from '../basics/error.ts';
import { findRow } from '../basics/find-row.ts';
import { closingOf, isClosed, release } from '../customers/closed.ts';
import { assertParty, loadCurrent } from '../customers/current.ts';
import { dayOfBooking, staleDay } from '../institution/calendar.ts';
import type { Institution } from '../institution/institution.ts';
import { assertId } from '../loans/order.ts';
import { untilBooked } from '../loans/version.ts';
import { endingOfOverdraft } from '../overdrafts/interest.ts';
import { readFunds } from '../overdrafts/limit.ts';
import { obstaclesOf } from './obstacles.ts';

export interface AccountClosing {
  /** The customer's party number. */
  readonly party: bigint;
  /** This account of the same ledger gets the money. The default is the institution's cash. */
  readonly to?: bigint | undefined;
}

export interface ClosedAccount {
  readonly accountId: bigint;
  /** The account was closed on this business day. */
  readonly day: Day;
  /** The closing has taken this much interest of an overdraft, and paid the rest to the account `to`. */
  readonly interest: bigint;
  readonly paidOut: bigint;
  readonly to: bigint;
  /** False if an earlier call has closed the account. The other fields are then those of that call. */
  readonly isNew: boolean;
}

const WHAT = 'closing the account';
/** An account whose closing broke off takes payments again after this time. */
const PAUSE_SECONDS = 60;
/** Another closing, a block, the day's work or the end of the pause has come between. */
const RACES = /^(exists|id_already_failed|pending_transfer_|debit_account_)/;

/**
 * Posts the last interest of an overdraft, ends its limit, pays out the rest and closes the customer's
 * current account, all at once. A repeat changes nothing, and gives the same result.
 */
export async function closeAccount(
  institution: Institution,
  { party, to = institution.own('cash') }: AccountClosing,
): Promise<ClosedAccount> {
  assertParty('customer', party);
  const { client, clock } = institution;
  let isNew = false;
  return untilBooked(WHAT, async () => {
    const account = await loadCurrent(institution, party);
    if (!isClosed(account)) {
      // An order that is refused from the start does not disturb the account.
      await transfersOf(institution, account.id, to);
      const result = await client.transfer(holdOf(institution, account.id, PAUSE_SECONDS));
      if (!result.ok && !RACES.test(result.status)) throw refused(WHAT, [result]);
      return null;
    }
    const hold = await closingOf(institution, account);
    if (hold === null) return null;
    if (hold.timeout === 0) return { ...(await resultOf(institution, hold, to)), isNew };
    try {
      const transfers = await transfersOf(institution, account.id, to);
      const all = chain([voidOf(hold, { id: clock.newId() }), ...transfers]);
      const results = await client.createTransfers(all);
      isNew = isChainDone(results);
      if (!isNew && !RACES.test(reasonOf(results))) throw refused(WHAT, results);
      return null;
    } catch (error) {
      // If another call has ended the pause, then what was read may be of an account that it has closed.
      if (!(error instanceof BankError) || (await release(institution, hold))) throw error;
      return null;
    }
  });
}

/** Gives the transfers that close the account as it is now, or throws why it can't be closed. */
async function transfersOf(
  institution: Institution,
  accountId: bigint,
  to: bigint,
): Promise<NewTransfer[]> {
  await assertPayee(institution, accountId, to);
  const present = await institution.present();
  const funds = (await readFunds(institution, [accountId]))[0]!;
  const stale = funds.lender ? staleDay(institution, present.today, WHAT, 0) : null;
  if (stale !== null) throw stale;
  const { interest, transfers } = await endingOfOverdraft(institution, present, funds);
  const rest = funds.balance - interest;
  const obstacles = await obstaclesOf(institution, funds.account);
  if (rest < 0n) {
    const included = interest > 0n ? ` with ${institution.amountText(interest)} of interest` : '';
    obstacles.push(`it is overdrawn by ${institution.amountText(-rest)}${included} (pay that in)`);
  }
  if (obstacles.length > 0)
    throw new BankError(
      'account_in_use',
      `customer: the account of ${formatId(accountId >> 64n)} can't be closed yet: ${obstacles.join('; ')}`,
    );
  const payout = {
    id: institution.clock.newId(),
    debitAccountId: accountId,
    creditAccountId: to,
    amount: rest,
    ledger: funds.account.ledger,
    code: TransferCode.accountPaidOut,
    userData128: accountId,
  };
  return [...transfers, payout, { ...holdOf(institution, accountId, 0), userData128: interest }];
}

async function assertPayee(institution: Institution, accountId: bigint, to: bigint): Promise<void> {
  if (to === institution.own('cash')) return;
  assertId('to', to);
  const [payee] = await institution.client.lookupAccounts([to]);
  const name = `to: account ${formatId(to)}`;
  if (payee?.ledger !== institution.ledger.number)
    throw new BankError('account_unknown', `${name} is not in this ledger; check the id`);
  if (to === accountId || isLimitId(to) || isReservedId(to))
    throw new BankError('bad_input', `${name} can't take this payout; name another one`);
  if (isClosed(payee)) throw new BankError('account_closed', `${name} is closed; name another one`);
  if (payee.flags & AccountFlag.creditsBlocked)
    throw new BankError('account_blocked', `${name} is blocked for credits; name another one`);
}

function holdOf(institution: Institution, accountId: bigint, timeout: number): NewTransfer {
  return {
    id: institution.clock.newId(),
    debitAccountId: accountId,
    creditAccountId: institution.own('granted'),
    amount: 0n,
    ledger: institution.ledger.number,
    code: TransferCode.accountClosed,
    flags: TransferFlag.pending | TransferFlag.closingDebit,
    timeout,
    userData64: accountId >> 64n,
  };
}

async function resultOf(
  institution: Institution,
  { debitAccountId: accountId, timestamp, userData128: interest }: Transfer,
  to: bigint,
): Promise<Omit<ClosedAccount, 'isNew'>> {
  const day = await dayOfBooking(institution, institution.unitOf(accountId), timestamp);
  const was = `the account was closed on ${formatDay(day)}`;
  const query = { code: TransferCode.accountPaidOut, side: 'debits', reversed: true } as const;
  const payout = await findRow(institution.client, accountId, query, isBanksTransfer).catch(
    (error: unknown) => {
      if (!(error instanceof ArchivedError)) throw error;
      throw new BankError('archived', `customer: ${was}, and its receipt is archived`);
    },
  );
  assert(payout !== undefined, 'a closing has a payout, if only one of 0');
  if (payout.creditAccountId === to)
    return { accountId, day, interest, paidOut: payout.amount, to };
  throw new BankError(
    'account_differs',
    `to: ${was}, and its money went to account ${formatId(payout.creditAccountId)}; nothing more is needed`,
  );
}
