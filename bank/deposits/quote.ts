import { formatId } from '../../client/index.ts';
import type { Day } from '../basics/dates.ts';
import { BankError } from '../basics/error.ts';
import type { BankState } from '../institution/institution.ts';
import { contractOn, rateOf } from '../interest/deposit-interest.ts';
import { termOn } from '../interest/deposit-term.ts';
import { divide, type Terms, termsOn } from '../interest/terms.ts';
import { netPrincipal } from '../loans/uncharged.ts';
import type { Deposit } from './deposit.ts';
import { postingsUpTo } from './posting.ts';
import { amountOfTerm, BLOCKED, type DepositState } from './state.ts';

/** One interest posting of a deposit, for the days from `from` to `to` inclusive. */
export interface PostedInterest {
  readonly from: Day;
  readonly to: Day;
  readonly gross: bigint;
  /** The tax withheld, including its surcharges, in minor units. */
  readonly tax: bigint;
}

/**
 * How a deposit was closed: the business day, the penalty charged, and the amount paid to the
 * current account.
 */
export interface Ending {
  readonly day: Day;
  readonly penalty: bigint;
  readonly paidOut: bigint;
}

/** What closing a deposit on the open business day would book. */
export interface ClosingPreview extends Ending {
  /** Interest not yet posted, before tax, in minor units. */
  readonly interest: bigint;
  /** The tax to withhold from `interest`. */
  readonly tax: bigint;
}

/**
 * Default number of days after a renewal in which a term deposit can be closed without a penalty.
 */
const GRACE_DAYS = 7;
const MILLION = 1_000_000n;

/**
 * Computes the amounts of closing a deposit today, for both preview and booking. `posted` lists its
 * postings so far, after any that `importedPostingOf` gives. `penalty` defaults to the product's rule. `paidOut` is negative if the balance
 * doesn't cover the penalty.
 */
export function quoteOf(
  state: DepositState,
  posted: readonly PostedInterest[],
  { terms, today }: BankState,
  penalty?: bigint,
): ClosingPreview {
  const { postings, after } = postingsUpTo(state, today - 1, terms);
  const coming = postings.map(({ first, next, gross, net }) => ({
    from: first,
    to: next.through,
    gross,
    tax: gross - net,
  }));
  const { gross: interest, tax } = sumOf(coming);
  const kept = penalty ?? penaltyOf(after, [...posted, ...coming], terms, today);
  const paidOut = netPrincipal(after.principal) - kept;
  return { day: today, interest, tax, penalty: kept, paidOut };
}

/**
 * Returns the error for closing a deposit that is blocked or has pending transfers, or null if
 * nothing prevents it.
 */
export function obstacleToClosing({ deposit, account, lock }: DepositState): BankError | null {
  const name = `deposit ${deposit.number} of customer ${formatId(deposit.party)}`;
  if (account.flags & BLOCKED)
    return new BankError(
      'account_blocked',
      `deposit: ${name} is blocked; ask again when the block is lifted`,
    );
  if (account.debitsPending + account.creditsPending <= (lock?.amount ?? 0n)) return null;
  return new BankError(
    'refused',
    `deposit: ${name} has pending transfers; post or void them first`,
  );
}

/**
 * Returns the last day on which a renewed term deposit can be closed without a penalty, or null if
 * it has not renewed by `day`.
 */
export function endOfGrace(deposit: Deposit, terms: readonly Terms[], day: Day): Day | null {
  const { start, isRenewed } = termOn(deposit.contract, day);
  if (!isRenewed && !deposit.contract.wasRenewed) return null;
  return start + graceDaysOf(termsOfTerm(deposit, terms, day));
}

export function graceDaysOf({ graceDays = GRACE_DAYS }: Terms): number {
  return graceDays;
}

/**
 * Returns the product's conditions that fix the early-withdrawal penalty and grace days of the
 * deposit term containing `day`: those in force when that term began, or when the deposit was
 * imported, if later.
 */
export function termsOfTerm({ contract }: Deposit, terms: readonly Terms[], day: Day): Terms {
  const from = Math.max(termOn(contract, day).start, contract.firstDay);
  return termsOn(terms, contract.product, from)!;
}

/**
 * Returns the penalty for closing a term deposit today, or 0 if none applies. `state` must include
 * the interest of all closed days, and `postings` must list all of the deposit's interest payments.
 */
function penaltyOf(
  state: DepositState,
  postings: readonly PostedInterest[],
  terms: readonly Terms[],
  today: Day,
): bigint {
  const { deposit } = state;
  const { contract } = deposit;
  const { start, maturity } = termOn(contract, today);
  const { dayCount, deposit: rules } = termsOfTerm(deposit, terms, today);
  const [rule, balance] = [rules!.penalty, netPrincipal(state.principal)];
  const isEarly = today < (maturity ?? 0) && today > (endOfGrace(deposit, terms, today) ?? 0);
  if (rule === undefined || !isEarly || balance <= 0n) return 0n;
  const amount = amountOfTerm(state, today);
  const rate =
    contractOn(terms, contract, amount, today).fixedRate ??
    rateOf(terms, contract.product, amount, Math.max(today, contract.firstDay));
  const { gross, tax } = sumOf(postings.filter(({ to }) => to >= start));
  const year = dayCount.endsWith('360') ? 360n : 365n;
  const shares = amount * BigInt(rule.ofAmount) + gross * BigInt(rule.ofInterest);
  const parts = amount * BigInt(rate) * BigInt(rule.days) + shares * year;
  const limits = [balance, ...(rule.sparesPrincipal ? [gross - tax] : [])];
  const whole = rule.fee + divide(parts, year * MILLION, 'even');
  return limits.reduce((a, b) => (a < b ? a : b), whole);
}

function sumOf(postings: readonly PostedInterest[]): Pick<PostedInterest, 'gross' | 'tax'> {
  const sum = (field: 'gross' | 'tax') => postings.reduce((all, one) => all + one[field], 0n);
  return { gross: sum('gross'), tax: sum('tax') };
}
