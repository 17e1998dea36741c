import type { Account } from '../../client/index.ts';
import type { Day } from '../basics/dates.ts';
import type { BankState } from '../institution/institution.ts';
import type { Pricing } from '../interest/accrual.ts';
import type { Loan } from '../loans/loan.ts';
import { readRecent } from '../loans/recent.ts';
import type { ChargeBasis } from '../loans/uncharged.ts';
import { nextVersion } from '../loans/version.ts';
import type { Amortization } from '../schedule/amortization.ts';
import type { FeeShare } from '../schedule/fees.ts';
import { hasRulesV3 } from '../schedule/rule-versions.ts';
import { pricingOf } from './accruals.ts';
import type { LoanEvent, NewLoanEvent } from './events.ts';
import { type LoanHistory, readHistory, replay } from './history.ts';

/**
 * Everything that is read to compute an instalment loan's next booking. The history, with the
 * loan's version number, is read first, so the booking fails if the loan changed during or after
 * the reads (optimistic concurrency).
 */
export interface LoanState extends BankState {
  readonly history: LoanHistory;
  readonly uncharged: ChargeBasis;
  /**
   * The loan's interest terms, with any overrides of the rate at which end-of-day processing has
   * accrued it.
   */
  readonly pricing: Pricing;
  /**
   * The borrower's current account, the loan's account for fees, and those memo accounts that
   * exist.
   */
  readonly accounts: readonly Account[];
  /**
   * Money that reached the current account by the end of a due day (`key`) and is not collected
   * yet, so that it can count as paid on time. Read only for repayments that are not backdated.
   */
  readonly onTime?: FeeShare | undefined;
}

/** Reads the state from which an instalment loan's next event is computed. */
export async function readLoan(loan: Loan): Promise<LoanState> {
  // The business date is read second, so that it is no earlier than the booking day of any event.
  const history = await readHistory(loan);
  const present = await loan.institution.present();
  const recent = await readRecent(loan, history.version, present.today);
  const pricing = await pricingOf(loan, history.accruals, present.today);
  return { ...present, history, uncharged: recent, pricing, accounts: recent.accounts };
}

/**
 * Whether no event was booked since `state` was read, which means that its reads are consistent.
 */
export async function isCurrent({ history: { loan, version } }: LoanState): Promise<boolean> {
  return (await nextVersion(loan)).number === version.number;
}

/**
 * Returns one of the loan's accounts as it was read, or undefined for a memo account that does not
 * exist.
 */
export function accountIn(state: LoanState, name: Parameters<Loan['account']>[0]) {
  const wanted = state.history.loan.account(name);
  return state.accounts.find(({ id }) => id === wanted);
}

/** Replays the loan's booked events up to and including `day`. */
export function amortizationOn(state: LoanState, day: Day): Amortization {
  return replay(state.history, state, state.history.events, day).amortization;
}

/** Replays the loan up to and including `day`, as if `event` were booked too. */
export function amortizationWith(state: LoanState, event: NewLoanEvent, day = state.today) {
  return replay(state.history, state, eventsWith(state, event), day).amortization;
}

/** Returns the loan's events as they will be once `event` is booked today. */
export function eventsWith(state: LoanState, event: NewLoanEvent): LoanEvent[] {
  const { events, version } = state.history;
  const booking = { bookedOn: state.today, isV3: hasRulesV3(state) };
  return [...events, { ...event, id: 0n, version: version.number, ...booking }];
}
