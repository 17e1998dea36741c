import {
  type Account,
  AccountFlag,
  ClientError,
  limitAccountId,
  TransferFlag,
} from '../../client/index.ts';
import { batchesOf } from '../basics/batches.ts';
import { debitBalance, hasIdEnd, OverdraftCode } from '../basics/chart.ts';
import { type Day, formatDay } from '../basics/dates.ts';
import { bookOnce } from '../basics/derived-id.ts';
import { BankError, refused } from '../basics/error.ts';
import { isOfOneCustomer } from '../basics/error-scope.ts';
import { inParallel } from '../basics/in-parallel.ts';
import type { BankState, Institution } from '../institution/institution.ts';
import { dueDatesOn, interestOf } from '../interest/accrual.ts';
import { chargedSoFar } from '../loans/charged.ts';
import { chargeOf, chargesOf, paymentOf } from '../overdrafts/interest.ts';
import { Overdraft } from '../overdrafts/overdraft.ts';
import {
  OVERDRAFTS_A_CALL,
  principalOf,
  recordedUses,
  usedAtCut,
  usedOn,
  useRecordOf,
  usesThrough,
} from '../overdrafts/use.ts';
import { type AccrualState, accrualGap } from './accrual-gap.ts';
import type { DayTally } from './charging.ts';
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
  const own = accounts.filter(({ id }) => hasIdEnd(id, OverdraftCode.overdraftInterest));
  for (const some of batchesOf(own, OVERDRAFTS_A_CALL)) {
    const cut = await institution.controlRecords.cutOf(day, institution.unitOf(some[0]!.id));
    const ids = some.flatMap(({ userData128: id }) => (id === 0n ? [] : [id, limitAccountId(id)]));
    const others = ids.length === 0 ? [] : await institution.client.lookupAccounts(ids);
    const find = (id: bigint) =>
      others.find((one) => one.id === id && one.ledger === some[0]!.ledger && one.timestamp <= cut);
    const found = some.flatMap((account) => {
      const overdraft = Overdraft.of(institution, present, account);
      const current = find(account.userData128);
      const isClosed = (account.flags & AccountFlag.closed) !== 0;
      if (overdraft && current && find(limitAccountId(current.id)))
        return { overdraft, current, due: debitBalance(account), isClosed };
      strays.addAccount(account.id, 'is no overdraft of the bank');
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
  const [recorded, amounts] = await Promise.all([
    recordedUses(overdrafts, firsts, isDue ? undefined : 1),
    usedAtCut(overdrafts, day, present.today),
  ]);
  outcomes.loans += found.length;
  if (isDue) await work.pace?.charges.wait(found.length);
  // The client coalesces these concurrent transfers into one request.
  await inParallel(
    [...found.entries()],
    found.length,
    async ([i, { overdraft, current, isClosed }]) => {
      const [uses, amount = null, sofar] = [recorded[i]!, amounts[i], charged[i]];
      if (amount === null || isClosed) outcomes.refuse(overdraft, unrecorded(day, isClosed));
      else if (amount !== usedOn(uses, day)) {
        // All later interest depends on this usage record, so a failure here fails the whole day.
        await bookOnce(institution, ...useRecordOf(overdraft, { day, amount }));
        uses.push({ day, amount });
      }
      interest.addLoan(overdraft.contract, usedOn(uses, day));
      try {
        let due = sofar ? debitBalance(sofar.account) : 0n;
        for (const charge of isDue ? chargesOf(overdraft, sofar!, uses, day, present.terms) : []) {
          const booked = await bookOnce(institution, ...chargeOf(overdraft, charge));
          if (booked === 'created') outcomes.charges += 1;
          due += charge.amount;
        }
        if (due > 0n) await take(overdraft, current, due);
      } catch (error) {
        if (!isOfOneCustomer(error)) throw error;
        outcomes.refuse(overdraft, error);
      }
    },
  );
}

/**
 * Collects overdraft interest from the current account, exceeding its limit if necessary. Only
 * exceeding it needs the role `lender`.
 */
async function take(overdraft: Overdraft, current: Account, amount: bigint): Promise<void> {
  const { client } = overdraft.institution;
  const what = "the overdraft's interest";
  if (current.flags & AccountFlag.debitsBlocked)
    throw new BankError('account_blocked', `${what} is due, and is taken when the block is lifted`);
  let result = await client.transfer(paymentOf(overdraft, amount));
  if (result.status === 'exceeds_credits')
    result = await client
      .transfer(paymentOf(overdraft, amount, TransferFlag.overdrawing))
      .catch((error: unknown) => {
        if (!(error instanceof ClientError) || error.code !== 'permission_denied') throw error;
        throw new BankError(
          'refused',
          `${what} goes past the limit; give the runner the role lender`,
        );
      });
  if (!result.ok) throw refused(what, [result]);
}

function unrecorded(day: Day, isClosed: boolean): Error {
  const why = isClosed
    ? 'another program has closed its account for interest'
    : `${formatDay(day)} was archived before its work`;
  return new Error(`${why}, so the use of the day before counts`);
}

/**
 * Reconciles overdrafts at a day's cut-off. Returns their accrued, uncharged interest in fractions
 * of a minor unit, and a message for each one whose recorded overdrawn amount, on which it bears
 * interest, differs from its balance.
 */
export async function checkOverdrafts(
  { institution, present: { terms, today }, day }: DayScope,
  found: readonly FoundOverdraft[],
  accrued: AccrualState,
): Promise<{ parts: bigint; wrong: string[] }> {
  const overdrafts = found.map(({ overdraft }) => overdraft);
  const cut = await institution.controlRecords.cutOf(day, overdrafts[0]!.unit);
  const charges = await chargedSoFar(overdrafts, cut);
  const totalled = overdrafts.map(({ contract }) => accrued.get(contract.product)?.through ?? 0);
  const gaps = charges.map(({ through }, i) => accrualGap(through, totalled[i]!));
  const firsts = gaps.map(({ first }) => first);
  const uses = await usesThrough(overdrafts, firsts, day, today);
  const amounts = await usedAtCut(overdrafts, day, today);
  const checked = { parts: 0n, wrong: [] as string[] };
  for (const [i, { contract, party }] of overdrafts.entries()) {
    const { carried, dropped } = charges[i]!;
    const { first, last, sign } = gaps[i]!;
    const parts = interestOf(terms, contract, principalOf(uses[i]!), first, last);
    checked.parts += carried + dropped + sign * parts;
    const recorded = usedOn(uses[i]!, day);
    if (amounts[i] !== null && amounts[i] !== recorded)
      checked.wrong.push(
        `customer ${party} has used ${institution.amountText(amounts[i]!)} of an overdraft, and bears interest on ${institution.amountText(recorded)}`,
      );
  }
  return checked;
}
