// Write-offs and recoveries of overdrafts, on the claims and the optimistic lock of loans.
import { availableOf, formatId, type NewTransfer } from '../../client/index.ts';
import { max, min } from '../basics/bigint.ts';
import { blockOn } from '../basics/blocked.ts';
import { debitBalance, TransferCode } from '../basics/chart.ts';
import { BankError, reasonOf } from '../basics/error.ts';
import { findRow } from '../basics/find-row.ts';
import { businessDay, dayOfBooking, staleDay } from '../institution/calendar.ts';
import type { BankState, Institution } from '../institution/institution.ts';
import { needVersion } from '../institution/version.ts';
import { claimIn, claimTransfer, createMemoAccounts, transfersOfRecovery } from '../loans/claim.ts';
import { isWithinLimits } from '../loans/loan.ts';
import {
  type AmountReceipt,
  assertId,
  assertNote,
  assertOrder,
  bookedBefore,
  dataRecord,
  isIdBooked,
  isTaken,
  type Order,
  type OrderNote,
  withNote,
} from '../loans/order.ts';
import { nextVersion, READ_AGAIN, sendAsVersion, untilBooked } from '../loans/version.ts';
import { headOfWriteOff, type WriteOff } from '../loans/write-off.ts';
import { returnOfOverpaidInterest, unpaidInterestOf } from './interest.ts';
import { type AccountFunds, readFunds } from './limit.ts';
import { transfersToLimit } from './limit-cut.ts';
import { Overdraft } from './overdraft.ts';
import { repriceOverdraft } from './reprice.ts';

interface ClaimOrder {
  /** The order's name in error messages. */
  readonly what: string;
  /** The order's first transfer, which has the caller's id. */
  readonly head: NewTransfer;
  readonly note: OrderNote | undefined;
  readonly endsLimit?: boolean;
}

/** What an order on an overdraft has read. `claim` is the written-off debt that is not recovered. */
interface OverdraftState {
  readonly present: BankState;
  readonly funds: AccountFunds;
  readonly claim: bigint;
  /** The interest in suspense, in minor units. */
  readonly suspended: bigint;
}

/**
 * Writes off what a customer's current account is overdrawn by, with the interest of all closed
 * days, and ends its limit. The customer still owes the returned `amount` as an off-balance-sheet
 * claim. A block may keep interest unpaid, so that can be written off alone, and any balance stays.
 */
export async function writeOffOverdraft(
  institution: Institution,
  { party, id, note }: WriteOff & { readonly party: bigint },
): Promise<AmountReceipt> {
  assertId('id', id);
  assertNote(note);
  const overdraft = await load(institution, party);
  // The claim should include any backdated rate that a block has held up.
  await repriceOverdraft(overdraft, await institution.present());
  const losses = institution.own('losses');
  const head = headOfWriteOff(overdraft, id);
  return bookOrder(
    overdraft,
    { what: 'the write-off', head, note, endsLimit: true },
    async ({ present, funds, suspended }) => {
      const unpaid = await unpaidInterestOf(overdraft, present);
      if (funds.balance >= unpaid.interest)
        throw nothingOwed(party, 'is not overdrawn, and the balance covers any interest');
      const [due, suspense] = [overdraft.account('interestDue'), overdraft.account('suspense')];
      const overdrawn = max(0n, -funds.balance);
      const debt = overdrawn + unpaid.interest;
      // Suspense that payments have covered today is income, which end-of-day processing releases.
      const unearned = min(debt, suspended + unpaid.suspended);
      const debts = [
        // The money passes through the interest account, so that statements label it 'Written off'.
        overdraft.transfer(TransferCode.loss, due, funds.account.id, overdrawn),
        overdraft.transfer(TransferCode.loss, losses, due, debt),
        // Interest in suspense never was income, so it is no loss.
        overdraft.transfer(TransferCode.suspended, suspense, losses, unearned),
        claimTransfer(overdraft, debt),
        returnOfOverpaidInterest(overdraft, TransferCode.loss, unpaid.interest),
      ].filter(({ amount }) => amount > 0n);
      return [...unpaid.charging, ...debts];
    },
  );
}

/**
 * Takes money from the current account for a written-off overdraft, as income from recoveries. The
 * receipt has the amount recovered. Any excess stays on the account.
 */
export async function recoverOverdraft(
  institution: Institution,
  order: Order & { readonly party: bigint },
): Promise<AmountReceipt> {
  assertOrder(order);
  const { party, id, amount, note } = order;
  const overdraft = await load(institution, party);
  const head = dataRecord(overdraft, TransferCode.recovery, id, amount);
  return bookOrder(overdraft, { what: 'the recovery', head, note }, async ({ funds, claim }) => {
    if (claim === 0n) throw nothingOwed(party, 'has no written-off overdraft to recover');
    const recovery = transfersOfRecovery(overdraft, claim, order);
    const free = availableOf({ ...funds.account, flags: 0 });
    if (recovery[0]!.amount <= free) return recovery;
    throw new BankError(
      'insufficient_funds',
      `amount: more than the ${institution.amountText(free)} that are free on the current account; pay it in, or recover less`,
    );
  });
}

/**
 * Books an order that changes an overdraft's claim, once for the id of `head`. `build` computes its
 * other transfers, and is called again after a conflict. The receipt has the change of the claim.
 */
async function bookOrder(
  overdraft: Overdraft,
  { what, head, note, endsLimit = false }: ClaimOrder,
  build: (state: OverdraftState) => Promise<NewTransfer[]>,
): Promise<AmountReceipt> {
  const { institution, unit } = overdraft;
  const { client } = institution;
  const { isNew, timestamp } = await untilBooked(what, async () => {
    const version = await nextVersion(overdraft);
    if (await isIdBooked(overdraft, head)) return bookedBefore(overdraft, head, note);
    const [present, [funds], memos] = await Promise.all([
      institution.present(),
      readFunds(institution, [overdraft.account('current')]),
      client.lookupAccounts([overdraft.account('writtenOff'), overdraft.account('suspense')]),
    ]);
    const suspense = memos.find(({ id }) => id === overdraft.account('suspense'));
    const suspended = suspense ? max(0n, -debitBalance(suspense)) : 0n;
    const built = await build({
      present,
      funds: funds!,
      claim: claimIn(overdraft, memos) ?? 0n,
      suspended,
    });
    const refusal =
      staleDay(institution, present.today, what, 0) ?? blockOn(what, built, [funds!.account]);
    if (refusal !== null) throw refusal;
    await needVersion(institution, 4);
    await createMemoAccounts(overdraft, built, memos);
    const transfers = withNote(
      overdraft,
      [head, ...built],
      note,
      businessDay(institution, present.today),
    );
    const ending = endsLimit ? await transfersToLimit(institution, funds!, 0n) : [];
    const results = await sendAsVersion(overdraft, version, [...transfers, ...ending]);
    if (results === READ_AGAIN || isTaken(reasonOf(results))) return READ_AGAIN;
    return isWithinLimits(what, head.id, results) ? { ...results[0]!, isNew: true } : READ_AGAIN;
  });
  const change = await findRow(
    client,
    overdraft.account('writtenOff'),
    { from: timestamp },
    () => true,
  );
  return { isNew, day: await dayOfBooking(institution, unit, timestamp), amount: change!.amount };
}

async function load(institution: Institution, party: bigint): Promise<Overdraft> {
  const overdraft = await Overdraft.find(institution, await institution.present(), party);
  if (overdraft !== null) return overdraft;
  throw new BankError(
    'loan_unknown',
    `customer: ${formatId(party)} has no overdraft; check the customer's number, and if the account is overdrawn without an agreement, first run 'evenkeel account overdraft' with a limit of 0 and --product`,
  );
}

function nothingOwed(party: bigint, why: string): BankError {
  return new BankError('nothing_owed', `customer: ${formatId(party)} ${why}; nothing is needed`);
}
