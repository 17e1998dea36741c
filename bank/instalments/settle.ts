import assert from 'node:assert/strict';
import { formatId, type NewTransfer } from '../../client/index.ts';
import { sum } from '../basics/bigint.ts';
import { debitBalance, TransferCode } from '../basics/chart.ts';
import { BankError } from '../basics/error.ts';
import { rateOf } from '../interest/accrual.ts';
import { DEBTS, type Debt, type Debts, termsOn } from '../interest/terms.ts';
import { ACCOUNT_OF_DEBT } from '../loans/loan.ts';
import { netPrincipal } from '../loans/uncharged.ts';
import { versionRecord } from '../loans/version.ts';
import type { Amortization } from '../schedule/amortization.ts';
import { accrualTransfer } from './accruals.ts';
import { ratesOf } from './agreement.ts';
import {
  detailTransfers,
  eventsInForce,
  isPayment,
  type LoanEvent,
  type NewLoanEvent,
  principalCheckOf,
  userDataOfEvent,
} from './events.ts';
import { applyEvent, lastDayOf } from './history.ts';
import {
  accountIn,
  amortizationOn,
  amortizationWith,
  eventsWith,
  type LoanState,
} from './loan-state.ts';
import { debitsFirst, memoTransfer, nonZero, postingsSince, totalsOf } from './postings.ts';

/** A new event of an instalment loan, with the transfers that book it as one atomic chain. */
export interface LoanSettlement {
  readonly event: NewLoanEvent;
  /**
   * The transfer of 0 that stores the event. Its id derives from the loan's next version number, so
   * it is also the optimistic lock.
   */
  readonly record: NewTransfer;
  readonly transfers: NewTransfer[];
}

/**
 * Kinds of events that change earlier days or the loan's start, and so need a replay from the
 * start.
 */
const REPLAYED: readonly string[] = ['draw', 'import', 'reversal', 'repricing', 'change'];

/**
 * Computes the transfers that bring an instalment loan's accounts up to today and through one new
 * event. Books nothing. The transfers of a draw, an import or a fee itself are left to the caller.
 * `decide` chooses the event, or returns a refusal, or null for nothing to do. It gets the loan as
 * of today, and whether anything needs booking even without an event, such as an instalment that
 * fell due. Interest that end-of-day processing has not accrued is credited to the account
 * `income`.
 */
export function settle(
  state: LoanState,
  decide: (amortization: Amortization, isBehind: boolean) => NewLoanEvent | BankError | null,
  income = state.history.loan.institution.own('interestIncome'),
): LoanSettlement | BankError | null {
  // 1. Replay what is booked, and check it against the accounts.
  const before = amortizationOn(state, lastDayOf(state.history));
  const mismatch = mismatchOf(state, before.owed);
  if (mismatch !== null) return mismatch;
  const [booked, owed] = [totalsOf(before), { ...before.owed }];

  // 2. Advance to today, and choose the event.
  const isBehind = advanceToToday(state, before);
  const event = decide(before, isBehind);
  if (event === null || event instanceof BankError) return event;

  // 3. Apply the event.
  const events = eventsWith(state, event);
  const after = applyNewEvent(state, before, events.at(-1)!);
  assert(after.day >= state.today, 'the loan is not computed up to today');

  // 4. Post the difference from what is booked.
  const { loan, version, accruals } = state.history;
  const rate = rateToRecord(state, events, after);
  const hasNewTerms = eventsInForce(events).some(({ change }) => change !== undefined);
  const hasOwnRate = (rate === undefined ? (accruals.at(-1)?.rate ?? null) : rate) !== null;
  const transfers = debitsFirst(loan, [
    ...detailTransfers(loan, TransferCode.feeShare, event.shares ?? []),
    ...postingsSince(booked, after, state, event.day, income),
    ...nonZero([
      memoTransfer(state, 'overdue', after.payable),
      memoTransfer(state, 'ownTerms', hasNewTerms || hasOwnRate ? after.payOff : 0n),
    ]),
    ...(rate === undefined ? [] : [accrualTransfer(loan, rate)]),
  ]);
  for (const debt of debtsToVerify(events)) {
    const balance = owed[debt] + netDebit(transfers, loan.account(ACCOUNT_OF_DEBT[debt]));
    assert(balance === after.owed[debt], `the postings leave ${debt} different from the schedule`);
  }

  // 5. Pack the event into the transfer that takes the loan's next version number.
  const checkpoint = hasNewTerms || rate !== undefined ? null : checkpointOf(state, event, after);
  const userData = userDataOfEvent({ ...events.at(-1)!, ...(checkpoint && { checkpoint }) });
  return { event, record: { ...versionRecord(loan, version), ...userData }, transfers };
}

/**
 * Compares the loan's account balances with the debts computed from its history (`owed`). Returns
 * the error `loan_differs` if they differ, because another program has booked on them. Otherwise
 * null.
 */
function mismatchOf(state: LoanState, owed: Debts): BankError | null {
  const { loan } = state.history;
  const booked = {
    fees: debitBalance(accountIn(state, 'feesDue')!),
    interest: debitBalance(state.uncharged.interestDue),
    principal: netPrincipal(state.uncharged.principal),
  };
  const debt = DEBTS.find((one) => booked[one] !== owed[one]);
  if (debt === undefined) return null;
  const text = (minor: bigint) => loan.institution.amountText(minor);
  return new BankError(
    'loan_differs',
    `loan: account ${formatId(loan.account(ACCOUNT_OF_DEBT[debt]))} has ${text(booked[debt])} of ${debt}, and the schedule ${text(owed[debt])}; reverse what another program has booked there`,
  );
}

/**
 * Returns the debts that the postings for the last of `events` must, by themselves, bring to what
 * is owed afterwards. That always holds for interest. It holds for principal after a payment,
 * unless the loan has had a write-off, because the totals keep only the last one. Fees are left
 * out: the postings don't cover the fees that events charge.
 */
function debtsToVerify(events: readonly LoanEvent[]): Debt[] {
  const hasWriteOff = events.some(({ kind }) => kind === 'write-off');
  return isPayment(events.at(-1)!) && !hasWriteOff ? ['interest', 'principal'] : ['interest'];
}

/** Returns the sum of the debits of `transfers` to `account`, less their credits to it. */
function netDebit(transfers: readonly NewTransfer[], account: bigint): bigint {
  const total = (side: 'debitAccountId' | 'creditAccountId') =>
    sum(transfers.filter((one) => one[side] === account).map(({ amount }) => amount));
  return total('debitAccountId') - total('creditAccountId');
}

/**
 * Advances the loan to today. Returns whether it still has debt, and something needs booking even
 * without a new event, such as an instalment that fell due or a late fee.
 */
function advanceToToday(state: LoanState, amortization: Amortization): boolean {
  const { nextDue, capitalised, due } = amortization;
  amortization.advanceTo(state.today);
  const isBehind =
    amortization.nextDue !== nextDue ||
    amortization.capitalised !== capitalised ||
    // Without an event, only a reallocation lowers what is due.
    amortization.due < due ||
    amortization.lateFeesDue > 0n ||
    rateToRecord(state, state.history.events, amortization) !== undefined;
  return isBehind && amortization.payOff > 0n;
}

/**
 * Applies a new event to the loan. An event of today changes `before` in place. One that affects
 * the past needs a full replay, which is returned instead.
 */
function applyNewEvent(state: LoanState, before: Amortization, event: LoanEvent): Amortization {
  const isOfToday = event.day === state.today && !(isPayment(event) && event.shares);
  if (!isOfToday || REPLAYED.includes(event.kind)) return amortizationWith(state, event);
  applyEvent(before, event);
  return before;
}

/**
 * Returns the rate to record for end-of-day processing to accrue this loan's interest from today:
 * an individual rate, 0 while interest is paused or on non-accrual, or null for the contract's
 * rate. Returns undefined if that rate is already recorded, or no principal is owed.
 */
function rateToRecord(state: LoanState, events: readonly LoanEvent[], now: Amortization) {
  const { loan, accruals } = state.history;
  const terms = termsOn(state.terms, loan.contract.product, state.today);
  if (terms === undefined || now.owed.principal === 0n) return undefined;
  const rates = ratesOf(loan, state, eventsInForce(events));
  const own = now.accrues ? rates.findLast(({ from }) => from <= state.today)!.rate : 0;
  const rate = own === rateOf(terms, loan.contract) ? null : own;
  return rate === (accruals.at(-1)?.rate ?? null) ? undefined : rate;
}

/**
 * Returns a snapshot of the loan (checkpoint) to store with today's collection, so that later
 * replays can start there, or null. Such a replay knows only the contract and the product's rates,
 * so a loan with other rates gets none.
 */
function checkpointOf(state: LoanState, { kind, day }: NewLoanEvent, after: Amortization) {
  const { history, backdated, today } = state;
  const hasOtherRates = history.accruals.length > 0 || backdated.some(({ to }) => to >= today);
  const found = kind === 'collection' && day === today && !hasOtherRates ? after.checkpoint : null;
  return found && { ...found, principalCheck: principalCheckOf(after.owed.principal) };
}
