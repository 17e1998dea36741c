import assert from 'node:assert/strict';
import {
  AccountFlag,
  AMOUNT_ALL,
  formatAmount,
  type NewTransfer,
  TransferFlag,
  voidOf,
} from '../../client/index.ts';
import { max, min, sum } from '../basics/bigint.ts';
import { TransferCode } from '../basics/chart.ts';
import { type Day, formatDay } from '../basics/dates.ts';
import { derivedId, type OnceKey } from '../basics/derived-id.ts';
import { rounded } from '../interest/accrual.ts';
import {
  accruedOver,
  contractOn,
  earnedOver,
  postingDayAfter,
  taxesOn,
} from '../interest/deposit-interest.ts';
import { termOn } from '../interest/deposit-term.ts';
import { type Terms, termsOn } from '../interest/terms.ts';
import { type ChargeState, userDataOf } from '../loans/charged.ts';
import { balanceOn, netPrincipal } from '../loans/uncharged.ts';
import type { Deposit } from './deposit.ts';
import { amountOfTerm, type DepositState } from './state.ts';

const { pending, balancingDebit, closingDebit } = TransferFlag;

/**
 * A computed payment of interest to a deposit (a posting), for the days from `first` to
 * `next.through`. That is a whole interest period, or only its first part, as when the deposit is
 * closed early.
 */
export interface DepositPosting {
  readonly first: Day;
  /** `gross` before rounding, in fractions of a minor unit. */
  readonly earned: bigint;
  readonly gross: bigint;
  /** The withholding tax, followed by each of its surcharges, in minor units. */
  readonly taxes: readonly bigint[];
  readonly net: bigint;
  /**
   * The interest that was accrued for these days as part of the product's daily accruals, in minor
   * units. It can differ from `gross`, because accruals ignore compounding and the product's
   * rounding.
   */
  readonly accrued: bigint;
  /** Whether the term deposit renews right after this posting's last day. */
  readonly renews: boolean;
  /**
   * The interest paid out to the current account when only the principal renews, in minor units.
   * Otherwise 0.
   */
  readonly taken: bigint;
  readonly next: ChargeState;
}

/**
 * Computes a deposit's next interest posting, covering days up to `last` at most. Returns null if
 * no such day is left to post.
 */
export function postingAfter(
  state: DepositState,
  last: Day,
  terms: readonly Terms[],
): DepositPosting | null {
  const { deposit, posted, principal, hasEnded } = state;
  const { contract, rules } = deposit;
  // An interrupted import has not booked the amounts that the first posting depends on.
  if (state.opened === null && contract.start !== undefined) return null;
  const first = posted.through + 1;
  // Imported accrued interest is due even if the deposit is closed before its first day here has
  // ended.
  const brought = first === contract.firstDay ? posted.dropped : 0n;
  const dueOn =
    brought > 0n && contract.isDueAtImport ? first : postingDayAfter(contract, rules, first);
  const through = Math.min(last, dueOn - 1);
  if (through < (brought > 0n ? first - 1 : first)) return null;
  const termsThen = termsOn(terms, contract.product, Math.max(first, through))!;
  const { rounding, deposit: rulesThen } = termsThen;
  const term = contractOn(terms, contract, amountOfTerm(state, first), first);
  const carry = sum(
    principal.movements.map((one) => (one.countsFrom === posted.through && one.carry) || 0n),
  );
  const earned =
    posted.carried + carry + earnedOver(terms, term, principal, first, through, brought);
  const { amount: gross, carried } = rounded(earned, rounding);
  const accrued = rounded(accruedInBooks(state, first, through, terms), 'carry');
  const taxes = taxesOn(gross, rulesThen!);
  const net = taxes.reduce((left, tax) => left - tax, gross);
  assert(net >= 0n && net <= gross, 'net interest is negative or above gross');
  const nextTerm = termOn(contract, through + 1);
  const renews = !hasEnded && nextTerm.isRenewed && nextTerm.start > Math.min(first, through);
  return {
    first: Math.min(first, through),
    earned,
    gross,
    taxes,
    net,
    accrued: accrued.amount,
    renews,
    taken: renews ? takenOf(state, through, rules.payOut ? 0n : net) : 0n,
    next: { through, carried, dropped: accrued.carried },
  };
}

/**
 * Returns a deposit's share of its product's daily accruals for the days from `first` to `last`, with
 * what earlier postings have left, in fractions of a minor unit.
 */
export function accruedInBooks(
  { deposit, posted, principal, limit }: DepositState,
  first: Day,
  last: Day,
  terms: readonly Terms[],
): bigint {
  // The daily accrual also covers an overdraft limit, which is booked as a credit, so the posting's
  // adjustment takes that interest out again.
  const booked = {
    opening: principal.opening + limit.opening,
    movements: [...principal.movements, ...limit.movements],
  };
  return posted.dropped + accruedOver(terms, deposit.contract, booked, first, last);
}

/**
 * Returns the interest that is paid out when a term deposit that rolls over only its principal
 * renews after day `through`. Frozen or held money is rolled over instead. `added` is the interest
 * that the term's last posting credits.
 */
function takenOf(state: DepositState, through: Day, added: bigint): bigint {
  const { deposit, principal, account, lock, opened } = state;
  if (deposit.contract.renew !== 'principal' || account.flags & AccountFlag.debitsBlocked)
    return 0n;
  // A seizure by a creditor lowers the principal, and is not made up from the interest.
  const kept = min(opened ?? 0n, amountOfTerm(state, through));
  const beyond =
    max(balanceOn(principal, Math.max(through, deposit.contract.firstDay)) - kept, 0n) + added;
  const free = netPrincipal(principal) + added - account.debitsPending + (lock?.amount ?? 0n);
  return max(min(beyond, free), 0n);
}

/**
 * Computes all of a deposit's interest postings up to `last`, and its state after them. Books
 * nothing.
 */
export function postingsUpTo(
  state: DepositState,
  last: Day,
  terms: readonly Terms[],
): { postings: DepositPosting[]; after: DepositState } {
  const postings: DepositPosting[] = [];
  const isPaidOut = state.deposit.rules.payOut || state.hasEnded;
  for (let after = state; ;) {
    const posting = postingAfter(after, last, terms);
    if (posting === null) return { postings, after };
    postings.push(posting);
    const day = posting.next.through + 1;
    const added = { day, countsFrom: day, amount: (isPaidOut ? 0n : posting.net) - posting.taken };
    const principal = { ...after.principal, movements: [...after.principal.movements, added] };
    after = { ...after, posted: posting.next, principal };
  }
}

/**
 * Returns the idempotency key of the interest posting that starts on `first`, so that no day is
 * posted twice or skipped. Stored ids derive from this name, so it must never change.
 */
export function postingKey(deposit: Deposit, first: Day): OnceKey {
  const account = deposit.account('interestDue');
  return { day: first, name: `the posting of account ${account}`, account };
}

/**
 * Builds the linked transfers that pay a deposit's interest to the account `to` and withhold tax.
 * The first has the id that makes this idempotent. If money moves on a term deposit that a hold
 * keeps locked, the caller must insert the void of that hold after the first transfer.
 */
export function transfersOfPosting(
  deposit: Deposit,
  posting: DepositPosting,
  to: bigint,
): NewTransfer[] {
  const { first, gross, taxes, net, accrued, taken, next } = posting;
  const { institution, contract } = deposit;
  // The product may have been given its tax account code since the deposit was loaded.
  const { codes } = institution.depositRules(contract.product)!;
  const own = (name: 'accrued' | 'expense' | 'tax') => institution.coded(name, codes[name]);
  const transit = deposit.account('interestDue');
  const money = (minor: bigint) => formatAmount(minor, institution.ledger.scale);
  const text = `${money(gross)} for ${formatDay(first)} to ${formatDay(next.through)}, less ${money(gross - net)} of tax`;
  const head = {
    ...deposit.transfer(TransferCode.charge, own('accrued'), transit, accrued),
    ...userDataOf(first, next),
    id: derivedId(first, postingKey(deposit, first).name, 0),
  };
  const others = [
    deposit.transfer(TransferCode.adjustment, own('expense'), transit, gross - accrued),
    ...taxes.map((tax) => deposit.transfer(TransferCode.tax, transit, own('tax'), tax)),
    {
      ...deposit.transfer(TransferCode.interest, transit, to, net),
      userData32: next.through + 1,
      ...(net < gross && { note: { text } }),
    },
    ...[
      deposit.transfer(TransferCode.interestTaken, deposit.account('principal'), transit, taken),
      deposit.transfer(TransferCode.interestPaidOut, transit, deposit.account('current'), taken),
    ].map((one) => ({ ...one, userData32: next.through + 1 })),
  ];
  return [head, ...others.filter(({ amount }) => amount > 0n)];
}

/**
 * Builds a term deposit's lock: a hold on its whole balance that also keeps the account closed
 * while it is pending. A blocked (frozen) account can't be closed, so with `isBlocked` it only
 * holds the money.
 */
export function lockOf(deposit: Deposit, isBlocked = false): NewTransfer {
  const hold = deposit.transfer(
    TransferCode.lock,
    deposit.account('principal'),
    deposit.account('interestDue'),
    AMOUNT_ALL,
  );
  return { ...hold, flags: pending | balancingDebit | (isBlocked ? 0 : closingDebit) };
}

/**
 * Builds the transfers that neutralize a deposit whose accounts exist but whose opening payment was
 * never booked: they return any money on it to the current account, and close it to payments with a
 * hold.
 */
export function unopenedLock({ deposit, account }: DepositState): NewTransfer[] {
  const hasMoney = account.creditsPosted > account.debitsPosted;
  return [...(hasMoney ? [sweepOf(deposit)] : []), lockOf(deposit)];
}

export function unlockOf({ deposit, lock }: DepositState): NewTransfer[] {
  return lock === null ? [] : [voidOf(lock, { id: deposit.institution.clock.newId() })];
}

/** Builds a transfer that moves a deposit's whole available balance to the current account. */
export function sweepOf(deposit: Deposit): NewTransfer {
  const sweep = deposit.transfer(
    TransferCode.paidOut,
    deposit.account('principal'),
    deposit.account('current'),
    AMOUNT_ALL,
  );
  return { ...sweep, flags: balancingDebit };
}

/**
 * Builds the pending transfer that closes a deposit's account for good, with the penalty in
 * `userData128`.
 */
export function closingTransfer(deposit: Deposit, penalty: bigint): NewTransfer {
  const closing = deposit.transfer(
    TransferCode.depositClosed,
    deposit.account('principal'),
    deposit.account('interestDue'),
    0n,
  );
  return { ...closing, flags: pending | closingDebit, userData128: penalty };
}
