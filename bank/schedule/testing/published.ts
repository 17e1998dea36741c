import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { formatDay } from '../../basics/dates.ts';
import type { DayCount } from '../../interest/day-count.ts';
import type { NewSchedule } from '../plan.ts';
import type { Instalment } from '../rows.ts';

const FOLDER = new URL('../../../../shared/vectors/loans/', import.meta.url);

/**
 * A test vector: a loan's terms, events and expected amounts, mostly from the tests of Apache
 * Fineract. The README beside the vectors has the format.
 */
export interface PublishedLoan {
  readonly name: string;
  readonly terms: {
    readonly start: string;
    readonly principal: number;
    readonly rate: string;
    readonly dayCount: DayCount;
    readonly count: number;
    readonly everyMonths?: number;
    readonly everyDays?: number;
    readonly interestOnly?: number;
    readonly sizedOver?: number;
    readonly order?: readonly ('interest' | 'principal')[];
    readonly early?: 'next' | 'last';
  };
  readonly steps: readonly {
    readonly on: string;
    readonly from?: string;
    readonly id?: number;
    readonly pay?: number;
    readonly reverse?: number;
    readonly rate?: string;
    readonly expect?: object;
  }[];
}

export const NOT_HERE = 'the published loans do not lie beside this checkout';

export function publishedLoans(): PublishedLoan[] {
  const names = existsSync(FOLDER) ? readdirSync(FOLDER) : [];
  return names
    .filter((name) => name.endsWith('.json'))
    .map((name) => ({ name, ...JSON.parse(readFileSync(new URL(name, FOLDER), 'utf8')) }));
}

export function scheduleIn({ terms }: PublishedLoan): NewSchedule {
  const { count, everyMonths, everyDays, interestOnly = 0, sizedOver = 0 } = terms;
  const step = everyMonths === undefined ? 'days' : 'months';
  return { count, every: everyMonths ?? everyDays!, step, interestOnly, sizedOver };
}

/** Returns all amounts that a test vector can expect, in the vector's format. */
export function figuresOf(
  schedule: readonly Instalment[],
  payments: readonly { day: number; amount: bigint; principal: bigint; interest: bigint }[],
  payOff: bigint,
): object {
  const rows = schedule.map(({ due, principal, interest, paid }) => [
    formatDay(due),
    ...[principal, interest, paid].map(Number),
  ]);
  return {
    schedule: rows,
    payments: payments.map(({ day, amount, principal, interest }) => [
      formatDay(day),
      ...[amount, principal, interest].map(Number),
    ]),
    payOff: Number(payOff),
    firstRows: rows.slice(0, 12).map((row) => row.slice(0, 3)),
    lastInstalment: Number(schedule.at(-1)!.principal + schedule.at(-1)!.interest),
    allInterest: Number(schedule.reduce((sum, { interest }) => sum + interest, 0n)),
  };
}
