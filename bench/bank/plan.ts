import { hash } from 'node:crypto';
import { formatDay, parseDay } from '../../bank/index.ts';

/**
 * The demo's first business day. The following year reaches into a leap year, so that all day count
 * conventions give different results.
 */
export const FIRST_DAY = parseDay('firstDay', '2023-07-01');
/**
 * Limit of every credit line, in minor units. No borrower can reach it, even by drawing the maximum
 * every day.
 */
export const LIMIT = 10_000_000_000n;

/** Number of credit-line products. They are numbered from 1. */
export const LINE_PRODUCTS = 4;
export const DEPOSIT_CODES = { deposit: 2020, accrued: 2030, expense: 5010, tax: 2040 };
const AMOUNT_MAX = 5_000_000;
/** Average number of days between a borrower's draws or repayments. */
const DAYS_BETWEEN_ORDERS = 40;
const ORDERS_A_DAY_MIN = 4;

export interface DemoOrder {
  /** Index of the borrower, counted from 0. */
  readonly borrower: number;
  readonly kind: 'draw' | 'repayment';
  readonly amount: bigint;
}

/**
 * Returns the demo bank's charter, in the form of the file that `bank open` takes. Most products
 * change their rates halfway through `days`.
 */
export function charterOf(days: number) {
  const from = formatDay(FIRST_DAY);
  const later = formatDay(FIRST_DAY + (days >> 1));
  const instalments = [
    {
      product: 11,
      rate: '7.9%',
      dayCount: 'ACT/365',
      rounding: 'even',
      penaltyRate: '5%',
      lateFee: '15',
      lateFeeDays: days >> 6,
      nonAccrualDays: 1 + (days >> 3),
    },
    { product: 12, rate: '9.4822%', dayCount: 'MONTH/12', rounding: 'even' },
    {
      product: 13,
      rate: '14.5%',
      dayCount: 'ACT/ACT-END',
      rounding: 'nearest',
      repayment: ['principal', 'interest', 'fees'],
      early: 'last',
    },
    { product: 14, rate: '11%', dayCount: '30/360', rounding: 'carry', penaltyRate: '9%' },
  ];
  const codes = DEPOSIT_CODES;
  const tiers = [
    { above: '5000', rate: '2.25%' },
    { above: '15000', rate: '2.6%' },
  ];
  const deposits = [
    { product: 21, dayCount: 'ACT/365', post: 'monthly', compound: 'daily', bands: true },
    { product: 22, dayCount: 'ACT/360', post: 'quarterly', payOut: true, tax: '20%' },
    { product: 23, dayCount: 'ACT/ACT', post: 'maturity', tax: '25%', surcharges: ['5.5%'] },
    { product: 24, dayCount: '30E/360', post: 'monthly', codes: { ...codes, deposit: 2021 } },
  ].map((terms) => ({ kind: 'deposit', codes, tiers, ...terms }));
  return {
    name: 'minibank-CNY',
    ledger: 7001,
    scale: 2,
    timeZone: 'Asia/Shanghai',
    firstDay: from,
    terms: [
      { product: 1, from, rate: '4.35%', dayCount: 'ACT/360', rounding: 'carry' },
      { product: 2, from, rate: '18.25%', dayCount: 'ACT/365', rounding: 'carry' },
      { product: 3, from, rate: '6.1234%', dayCount: 'ACT/ACT', rounding: 'carry' },
      { product: 4, from, rate: '8.25%', dayCount: '30E/360', rounding: 'nearest' },
      { product: 1, from: later, rate: '3.95%', dayCount: 'ACT/360', rounding: 'carry' },
      { product: 3, from: later, rate: '-0.5%', dayCount: 'ACT/ACT', rounding: 'carry' },
      { product: 4, from: later, rate: '9%', dayCount: '30E/360', rounding: 'nearest' },
      ...instalments.map((terms) => ({ ...terms, from })),
      ...instalments.map((terms) => ({ ...terms, from: later, rate: '10.25%' })),
      ...deposits.map((terms) => ({ ...terms, from, rate: '1.5%' })),
      ...deposits.map((terms) => ({ ...terms, from: later, rate: '1.85%' })),
    ],
  };
}

export function contractOf(borrower: number) {
  return {
    party: BigInt(borrower + 1),
    product: 1 + random(`product ${borrower}`, LINE_PRODUCTS),
    margin: 1_250 * (random(`margin ${borrower}`, 9) - 2),
    dueDate: 1 + ((borrower + 1) % 31),
  };
}

/**
 * Returns a day's draws and repayments, at most one per borrower. On the first day every borrower
 * draws.
 */
export function ordersOf(dayIndex: number, borrowers: number): DemoOrder[] {
  const amountOf = (borrower: number) =>
    BigInt(1 + random(`amount ${dayIndex} ${borrower}`, AMOUNT_MAX));
  if (dayIndex === 0)
    return Array.from({ length: borrowers }, (_, borrower) => ({
      borrower,
      kind: 'draw',
      amount: amountOf(borrower),
    }));
  const length = Math.max(ORDERS_A_DAY_MIN, Math.round(borrowers / DAYS_BETWEEN_ORDERS));
  const chosen = Array.from({ length }, (_, i) => random(`who ${dayIndex} ${i}`, borrowers));
  return [...new Set(chosen)].map((borrower) => ({
    borrower,
    kind: random(`kind ${dayIndex} ${borrower}`, 2) === 0 ? 'draw' : 'repayment',
    amount: amountOf(borrower),
  }));
}

/**
 * Returns a pseudo-random integer below `count` that depends only on the label `what`, so every run
 * gets the same.
 */
export function random(what: string, count: number): number {
  return hash('sha256', what, 'buffer').readUInt32BE() % count;
}
