import { type Account, AccountFlag, limitAccountId, TransferFlag } from '../../client/index.ts';
import { batchesOf } from '../basics/batches.ts';
import { max } from '../basics/bigint.ts';
import {
  debitBalance,
  hasIdEnd,
  LaterBorrowerCode,
  OverdraftCode,
  TransferCode,
} from '../basics/chart.ts';
import { type Day, formatDay } from '../basics/dates.ts';
import { bookOnce } from '../basics/derived-id.ts';
import { BankError, refused } from '../basics/error.ts';
import { asLender, isOfOneCustomer } from '../basics/error-scope.ts';
import { inParallel } from '../basics/in-parallel.ts';
import type { BankState, Institution } from '../institution/institution.ts';
import { dueDatesOn, interestOf } from '../interest/accrual.ts';
import { chargedSoFar } from '../loans/charged.ts';
import { OverdraftHistory, principalOver } from '../overdrafts/history.ts';
import { bookCharges, interestCollectionOf } from '../overdrafts/interest.ts';
import { readFunds } from '../overdrafts/limit.ts';
import { bookReservedReduction } from '../overdrafts/limit-cut.ts';
import { memoIdOf, Overdraft } from '../overdrafts/overdraft.ts';
import {
  correctionsOf,
  historiesThrough,
  OVERDRAFTS_A_CALL,
  recordedUses,
  usedAtCut,
  useRecordOf,
} from '../overdrafts/use.ts';
import { type AccrualState, accrualGap } from './accrual-gap.ts';
import type { DayTally } from './charging.ts';
import { recordUncorrectedCredits } from './exceptions.ts';
import type { WorkPace } from './pace.ts';
import type { StrayFilter } from './strays.ts';
import type { DayInterest } from './totals.ts';

/**
 * The closed day that is being processed or reconciled, with its institution and current settings.
 */
interface DayScope {
  readonly institution: Institution;
  readonly present: BankState;
  readonly day: Day;
}

/**
 * An overdraft with its current account as it is now, and the interest that was `due` at the end of
 * the processed day.
 */
interface FoundOverdraft {
  readonly overdraft: Overdraft;
  readonly current: Account;
  readonly due: bigint;
  /** True if a reduction of the limit is reserved now. */
  readonly hasReservedReduction: boolean;
  /** True if interest is in suspense now. */
  readonly hasSuspense: boolean;
  /**
   * True if the overdraft's interest account is closed. The day's overdrawn amount, which is stored
   * as a transfer on that account, then can't be recorded.
   */
  readonly isClosed: boolean;
}

/**
 * Yields the overdrafts among one unit's accounts of a closed day, in batches that fit one call. An
 * account that has an overdraft's id format but was made by another program is reported to `strays`
 * instead.
 */
export async function* overdraftsAmong(
  { institution, present, day }: DayScope,
  accounts: readonly Account[],
  strays: StrayFilter,
): AsyncGenerator<FoundOverdraft[]> {
  const suspenseOf = (id: bigint) => memoIdOf(id, LaterBorrowerCode.suspense);
  const own = accounts.filter(({ id }) => hasIdEnd(id, OverdraftCode.overdraftInterest));
  for (const some of batchesOf(own, OVERDRAFTS_A_CALL)) {
    const cut = await institution.controlRecords.cutOf(day, institution.unitOf(some[0]!.id));
    const ids = some.flatMap(({ id, userData128: current }) =>
      current === 0n ? [] : [current, limitAccountId(current), suspenseOf(id)],
    );
    const others = ids.length === 0 ? [] : await institution.client.lookupAccounts(ids);
    const find = (id: bigint) =>
      others.find((one) => one.id === id && one.ledger === some[0]!.ledger && one.timestamp <= cut);
    const found = some.flatMap((account) => {
      const overdraft = Overdraft.of(institution, present, account);
      const current = find(account.userData128);
      const isClosed = (account.flags & AccountFlag.closed) !== 0;
      const limitAccount = current && find(limitAccountId(current.id));
      const hasSuspense = others.some(
        (one) => one.id === suspenseOf(account.id) && debitBalance(one) < 0n,
      );
      if (overdraft && current && limitAccount)
        return {
          overdraft,
          current,
          due: debitBalance(account),
          isClosed,
          hasReservedReduction: limitAccount.creditsPending > 0n,
          hasSuspense,
        };
      strays.addAccount(account.id, "is not one of the bank's overdrafts");
      return [];
    });
    if (found.length > 0) yield found;
  }
}

/**
 * End-of-day processing of overdrafts: records each one's overdrawn amount, adds it to the day's
 * interest, charges interest after a month's last day, and collects interest that is due.
 */
export async function workOverdrafts(
  work: DayScope & {
    readonly interest: DayInterest;
    readonly outcomes: DayTally;
    readonly pace: WorkPace | undefined;
  },
  found: readonly FoundOverdraft[],
): Promise<void> {
  const { institution, present, day, interest, outcomes } = work;
  const overdrafts = found.map(({ overdraft }) => overdraft);
  const isDue = dueDatesOn(day + 1).includes(1);
  const charged = isDue || found.some(({ due }) => due > 0n) ? await chargedSoFar(overdrafts) : [];
  const firsts = overdrafts.map((_, i) => Math.min(day, (charged[i]?.through ?? day) + 1));
  const [recorded, corrections, positions] = await Promise.all([
    recordedUses(overdrafts, firsts, isDue ? undefined : 1),
    isDue ? correctionsOf(overdrafts) : [],
    usedAtCut(overdrafts, day, present),
  ]);
  outcomes.loans += found.length;
  if (isDue) await work.pace?.charges.wait(found.length);
  // The client coalesces these concurrent transfers into one request.
  await inParallel([...found.entries()], found.length, async ([i, one]) => {
    const { overdraft, current, isClosed } = one;
    const [uses, use = null, sofar] = [recorded[i]!, positions[i], charged[i]];
    const { amount, excess } = new OverdraftHistory(uses).bookedOn(day);
    if (use === null || isClosed) outcomes.refuse(overdraft, unrecorded(day, isClosed));
    else if (use.amount !== amount || use.excess !== excess) {
      // All later interest depends on this usage record, so a failure here fails the whole day.
      await bookOnce(institution, ...useRecordOf(overdraft, use));
      uses.push(use);
    }
    const history = new OverdraftHistory(uses, corrections[i]);
    const { contract } = overdraft;
    interest.addLoan(contract, history.accruingOn(day, present.terms, contract.product));
    try {
      if (one.hasReservedReduction)
        await asLender(
          'a pending reduction of the overdraft limit must be booked',
          bookReservedReduction(overdraft),
        );
      const charges = isDue ? await bookCharges(overdraft, sofar!, history, day, present) : [];
      outcomes.charges += charges.filter(({ isNew }) => isNew).length;
      const due = charges.reduce(
        (all, { amount }) => all + amount,
        sofar ? debitBalance(sofar.account) : 0n,
      );
      if (due > 0n) await collectInterest(overdraft, current, due);
      if (one.hasSuspense) await releaseSuspense(overdraft, day);
    } catch (error) {
      if (!isOfOneCustomer(error)) throw error;
      outcomes.refuse(overdraft, error);
    }
  });
  const lastUsed = found.flatMap(({ current }, i) => {
    const newest = recorded[i]!.at(-1);
    return newest ? [[current.id, newest.amount > 0n ? day : newest.day - 1] as const] : [];
  });
  await recordUncorrectedCredits(institution, day, new Map(lastUsed));
}

/**
 * Takes interest out of suspense, and into income, as far as it is paid. Payments go to the oldest
 * debts, so no more is unpaid than the excess over the limit and the interest that is due.
 */
async function releaseSuspense(overdraft: Overdraft, day: Day): Promise<void> {
  const { institution } = overdraft;
  const [account, due] = [overdraft.account('suspense'), overdraft.account('interestDue')];
  // Interest moves from `due` to the current account, so this order of reads never misses any.
  const [suspense, unpaid] = await institution.client.lookupAccounts([account, due]);
  const { balance, limit } = (await readFunds(institution, [overdraft.account('current')]))[0]!;
  const paid = -debitBalance(suspense!) - debitBalance(unpaid!) - max(0n, -balance - limit);
  if (paid <= 0n) return;
  const release = overdraft.transfer(
    TransferCode.suspended,
    account,
    institution.own('interestIncome'),
    paid,
  );
  // Stored ids derive from this name, so it must never change.
  await bookOnce(institution, { day, name: `the release of account ${account}`, account }, release);
}

/**
 * Collects overdraft interest from the current account, exceeding its limit if necessary. Only
 * exceeding it needs the role `lender`.
 */
async function collectInterest(
  overdraft: Overdraft,
  current: Account,
  amount: bigint,
): Promise<void> {
  const { client } = overdraft.institution;
  const what = "the overdraft's interest";
  if (current.flags & AccountFlag.debitsBlocked)
    throw new BankError(
      'account_blocked',
      `${what} is due, and will be collected when the account's block is lifted`,
    );
  let result = await client.transfer(interestCollectionOf(overdraft, amount));
  if (result.status === 'exceeds_credits')
    result = await asLender(
      `${what} exceeds the overdraft limit`,
      client.transfer(interestCollectionOf(overdraft, amount, TransferFlag.overdrawing)),
    );
  if (!result.ok) throw refused(what, [result]);
}

function unrecorded(day: Day, isClosed: boolean): Error {
  const why = isClosed
    ? "another program has closed the overdraft's interest account"
    : `${formatDay(day)} was archived before its end-of-day processing`;
  return new Error(
    `${why}, so interest is calculated on the amount that was overdrawn the day before`,
  );
}

/**
 * Reconciles overdrafts at a day's cut-off. Returns their accrued, uncharged interest in fractions
 * of a minor unit, and a message for each one whose recorded overdrawn amount, on which it bears
 * interest, differs from its balance.
 */
export async function checkOverdrafts(
  { institution, present, day }: DayScope,
  found: readonly FoundOverdraft[],
  accrued: AccrualState,
): Promise<{ parts: bigint; wrong: string[] }> {
  const { terms } = present;
  const overdrafts = found.map(({ overdraft }) => overdraft);
  const cut = await institution.controlRecords.cutOf(day, overdrafts[0]!.unit);
  const charges = await chargedSoFar(overdrafts, cut);
  const totalled = overdrafts.map(({ contract }) =>
    Math.max(accrued.get(contract.product)?.through ?? 0, contract.firstDay - 1),
  );
  const gaps = charges.map(({ through }, i) => accrualGap(through, totalled[i]!));
  const firsts = gaps.map(({ first }) => first);
  const histories = await historiesThrough(
    overdrafts,
    firsts.map((first) => Math.min(first, day)),
    day,
    present,
  );
  const positions = await usedAtCut(overdrafts, day, present);
  const checked = { parts: 0n, wrong: [] as string[] };
  for (const [i, { contract, party }] of overdrafts.entries()) {
    const { carried, dropped } = charges[i]!;
    const { first, last, sign } = gaps[i]!;
    const accruing = principalOver(first, last, (one) =>
      histories[i]!.accruingOn(one, terms, contract.product),
    );
    const parts = interestOf(terms, contract, accruing, first, last);
    checked.parts += carried + dropped + sign * parts;
    const [used, recorded] = [positions[i]?.amount, histories[i]!.bookedOn(day).amount];
    if (used !== undefined && used !== recorded)
      checked.wrong.push(
        `customer ${party} has used ${institution.amountText(used)} of an overdraft, but is charged interest on ${institution.amountText(recorded)}`,
      );
  }
  return checked;
}
