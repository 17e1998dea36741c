import assert from 'node:assert/strict';
import {
  AMOUNT_ALL,
  formatAmount,
  type NewTransfer,
  TransferFlag,
  voidOf,
} from '../../client/index.ts';
import { TransferCode } from '../basics/chart.ts';
import { type Day, formatDay } from '../basics/dates.ts';
import { derivedId, type Once } from '../basics/derived-id.ts';
import { rounded } from '../interest/accrual.ts';
import { accruedOver, earnedOver, postingDayAfter, taxesOn } from '../interest/deposit-interest.ts';
import { type Terms, termsOn } from '../interest/terms.ts';
import { type Charged, userDataOf } from '../loans/charged.ts';
import type { Deposit } from './deposit.ts';
import type { Reading } from './reading.ts';

const { pending, balancingDebit, closingDebit } = TransferFlag;

/** The interest of one period, or of its first part, from the day `first` on. */
export interface Posting {
  readonly first: Day;
  readonly gross: bigint;
  /** The tax, and its surcharges. */
  readonly taxes: readonly bigint[];
  readonly net: bigint;
  /** The daily totals have accrued this much. They know of no compounding, and of no rounding. */
  readonly accrued: bigint;
  readonly next: Charged;
}

/** Gives the next posting of the days up to `last`, or null if all that can earn interest are posted. */
export function postingAfter(
  {
    deposit: { contract, rules },
    posted,
    principal,
  }: Pick<Reading, 'deposit' | 'posted' | 'principal'>,
  last: Day,
  terms: readonly Terms[],
): Posting | null {
  const first = posted.through + 1;
  const through = Math.min(last, postingDayAfter(contract, rules, first) - 1);
  if (through < first) return null;
  const { rounding, deposit: rulesThen } = termsOn(terms, contract.product, through)!;
  const earned = posted.carried + earnedOver(terms, contract, principal, first, through);
  const { amount: gross, carried } = rounded(earned, rounding);
  const accrued = rounded(
    posted.dropped + accruedOver(terms, contract, principal, first, through),
    'carry',
  );
  const taxes = taxesOn(gross, rulesThen!);
  const net = taxes.reduce((left, tax) => left - tax, gross);
  assert(net >= 0n && net <= gross, 'a posting takes nothing from the customer');
  return {
    first,
    gross,
    taxes,
    net,
    accrued: accrued.amount,
    next: { through, carried, dropped: accrued.carried },
  };
}

/** A posting's id follows from its first day, so no day is posted twice or left out. Stored ids derive from this name. */
export function onceOf(deposit: Deposit, first: Day): Once {
  const account = deposit.account('interestDue');
  return { day: first, name: `the posting of account ${account}`, account };
}

/**
 * Gives the transfers of a posting, of which the first has the first of its derived ids. A term deposit
 * that takes the interest must be opened before the last of them.
 */
export function transfersOfPosting(deposit: Deposit, posting: Posting, to: bigint): NewTransfer[] {
  const { first, gross, taxes, net, accrued, next } = posting;
  const { institution, rules } = deposit;
  const own = (name: 'accrued' | 'expense' | 'tax') => institution.coded(name, rules.codes[name]);
  const passage = deposit.account('interestDue');
  const money = (minor: bigint) => formatAmount(minor, institution.ledger.scale);
  const text = `${money(gross)} for ${formatDay(first)} to ${formatDay(next.through)}, less ${money(gross - net)} of tax`;
  const head = {
    ...deposit.transfer(TransferCode.charge, own('accrued'), passage, accrued),
    ...userDataOf(first, next),
    id: derivedId(first, onceOf(deposit, first).name, 0),
  };
  const others = [
    deposit.transfer(TransferCode.adjustment, own('expense'), passage, gross - accrued),
    ...taxes.map((tax) => deposit.transfer(TransferCode.tax, passage, own('tax'), tax)),
    {
      ...deposit.transfer(TransferCode.interest, passage, to, net),
      userData32: next.through + 1,
      ...(net < gross && { note: { text } }),
    },
  ];
  return [head, ...others.filter(({ amount }) => amount > 0n)];
}

/** Holds all that a term deposit has, and closes its account for as long. */
export function lockOf(deposit: Deposit): NewTransfer {
  const hold = deposit.transfer(
    TransferCode.lock,
    deposit.account('principal'),
    deposit.account('interestDue'),
    AMOUNT_ALL,
  );
  return { ...hold, flags: pending | balancingDebit | closingDebit };
}

export function unlockOf({ deposit, lock }: Reading): NewTransfer[] {
  return lock === null ? [] : [voidOf(lock, { id: deposit.institution.clock.newId() })];
}

/** Takes all that is available to the current account. */
export function sweepOf(deposit: Deposit): NewTransfer {
  const sweep = deposit.transfer(
    TransferCode.paidOut,
    deposit.account('principal'),
    deposit.account('current'),
    AMOUNT_ALL,
  );
  return { ...sweep, flags: balancingDebit };
}

/** Closes the account for good. `userData128` is the penalty. */
export function closingOf(deposit: Deposit, penalty: bigint): NewTransfer {
  const closing = deposit.transfer(
    TransferCode.depositClosed,
    deposit.account('principal'),
    deposit.account('interestDue'),
    0n,
  );
  return { ...closing, flags: pending | closingDebit, userData128: penalty };
}
