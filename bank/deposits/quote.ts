import { formatId } from '../../client/index.ts';
import type { Day } from '../basics/dates.ts';
import { BankError } from '../basics/error.ts';
import type { Present } from '../institution/institution.ts';
import { divide } from '../interest/accrual.ts';
import { contractOn, rateOf } from '../interest/deposit-interest.ts';
import { termOn } from '../interest/deposit-term.ts';
import { type Terms, termsOn } from '../interest/terms.ts';
import { balanceOf } from '../loans/uncharged.ts';
import type { Deposit } from './deposit.ts';
import { postingsUpTo } from './posting.ts';
import { amountOfTerm, BLOCKED, type Reading } from './reading.ts';
import type { Ending, PostedInterest } from './standing.ts';

/** Closing a deposit on the open day books this. */
export interface ClosingPreview extends Ending {
  /** The interest that is yet to be posted, and the tax on it. */
  readonly interest: bigint;
  readonly tax: bigint;
}

/** A product that names no days of grace has these. */
const GRACE_DAYS = 7;
const MILLION = 1_000_000n;

/**
 * Works out a closing, for its preview and for its booking. `posted` are the deposit's postings so far.
 * Without a `penalty` the product's rule gives it. `paidOut` is below 0 if the deposit lacks the money.
 */
export function quoteOf(
  reading: Reading,
  posted: readonly PostedInterest[],
  { terms, today }: Present,
  penalty?: bigint,
): ClosingPreview {
  const { postings, after } = postingsUpTo(reading, today - 1, terms);
  const coming = postings.map(({ first, next, gross, net }) => ({
    from: first,
    to: next.through,
    gross,
    tax: gross - net,
  }));
  const { gross: interest, tax } = sumOf(coming);
  const kept = penalty ?? penaltyOf(after, [...posted, ...coming], terms, today);
  const paidOut = balanceOf(after.principal) - kept;
  return { day: today, interest, tax, penalty: kept, paidOut };
}

/** Gives the refusal of a closing that a block or a hold stands in the way of. */
export function obstacleToClosing({ deposit, account, lock }: Reading): BankError | null {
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

/** Gives the last day on which a deposit that has renewed by this day closes without a penalty. */
export function endOfGrace(deposit: Deposit, terms: readonly Terms[], day: Day): Day | null {
  const { start, isRenewed } = termOn(deposit.contract, day);
  return isRenewed ? start + (termsOfTerm(deposit, terms, day).graceDays ?? GRACE_DAYS) : null;
}

/** A term keeps the days of grace and the penalty that its product had when it began here. */
export function termsOfTerm({ contract }: Deposit, terms: readonly Terms[], day: Day): Terms {
  const from = Math.max(termOn(contract, day).start, contract.firstDay);
  return termsOn(terms, contract.product, from)!;
}

/** `reading` has all closed days posted, and `postings` are all of the deposit's. */
function penaltyOf(
  reading: Reading,
  postings: readonly PostedInterest[],
  terms: readonly Terms[],
  today: Day,
): bigint {
  const { deposit } = reading;
  const { contract } = deposit;
  const { start, maturity } = termOn(contract, today);
  const { dayCount, deposit: rules } = termsOfTerm(deposit, terms, today);
  const [rule, balance] = [rules!.penalty, balanceOf(reading.principal)];
  const isEarly = today < (maturity ?? 0) && today > (endOfGrace(deposit, terms, today) ?? 0);
  if (rule === undefined || !isEarly || balance <= 0n) return 0n;
  const amount = amountOfTerm(reading, today);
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
