import { execFile } from 'node:child_process';
import { copyFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { type Day, formatDay, formatRate, type Loan } from '../../bank/index.ts';
import { scheduleOf } from '../../bank/schedule/plan.ts';
import { DEPOSITS_PROGRAM, INSTALMENTS_PROGRAM, INTEREST_PROGRAM } from '../../package/files.ts';
import { ORDERS_HEADER } from './books.ts';
import type { Household } from './households.ts';

const OUTPUT_BYTES_MAX = 2 ** 29 - 64;

/**
 * Writes into `folder` everything needed to repeat the comparison: the input files, the Python
 * reference programs, and what the ledger booked (booked.csv).
 */
export function writeLists(
  folder: string,
  charter: object,
  loans: readonly Loan[],
  households: readonly Household[],
  { orders, savers, booked }: Record<'orders' | 'savers' | 'booked', readonly string[]>,
): void {
  const write = (name: string, lines: readonly string[]) =>
    writeFileSync(join(folder, name), `${lines.join('\n')}\n`);
  write('bank.json', [JSON.stringify(charter, null, 2)]);
  write('loans.csv', [
    'borrower,product,margin,due_day',
    ...loans.map(({ party, contract: { product, margin, dueDate } }) =>
      [party, product, formatRate(margin), dueDate].join(),
    ),
  ]);
  write('orders.csv', [ORDERS_HEADER, ...orders]);
  write('agreements.csv', [
    'borrower,loan,product,principal,margin,fixed_rate,start,count,every,step,method,interest_only,balloon,sized_over,first_due',
    ...households.flatMap(({ party, start, loans }) =>
      loans.map((loan) => {
        const { number, product, principal, margin = 0, fixedRate } = loan;
        const { count, every, step, method, interestOnly, balloon, sizedOver } = scheduleOf(
          loan,
          start,
        );
        const rates = [formatRate(margin), rateText(fixedRate)];
        const timing = [formatDay(start), count, every, step];
        return [
          party,
          number,
          product,
          principal,
          rates,
          timing,
          method,
          interestOnly,
          balloon,
          sizedOver,
          dayText(loan.firstDue),
        ].join();
      }),
    ),
  ]);
  write('deeds.csv', [
    'borrower,day,kind,loan,amount,counts_from,rate,margin,count,next_due,holiday,without_interest,pause_until,arrears',
    ...households.flatMap(({ party, actions }) =>
      actions.map(({ day, kind, loan, amount, countsFrom, terms = {} }) =>
        [
          [party, formatDay(day), kind, loan, amount, formatDay(countsFrom)],
          [rateText(terms.rate), rateText(terms.margin), terms.count, dayText(terms.nextDue)],
          [
            terms.holiday,
            terms.withoutInterest ? 'yes' : '',
            dayText(terms.pauseUntil),
            terms.arrears,
          ],
        ].join(),
      ),
    ),
  ]);
  write('savers.csv', savers);
  write('booked.csv', booked.toSorted());
  copyFileSync(INTEREST_PROGRAM, join(folder, 'interest.py'));
  copyFileSync(INSTALMENTS_PROGRAM, join(folder, 'instalments.py'));
  copyFileSync(DEPOSITS_PROGRAM, join(folder, 'deposits.py'));
}

function rateText(rate: number | undefined): string {
  return rate === undefined ? '' : formatRate(rate);
}

function dayText(day: Day | undefined): string {
  return day === undefined ? '' : formatDay(day);
}

/**
 * Runs the Python reference model on the files in `folder`, and returns the CSV lines that it
 * expects in the ledger. Returns null if python3 is not installed.
 */
export async function runModel(folder: string, lastDay: Day): Promise<string[] | null> {
  const args = ['-B', join(folder, 'interest.py'), folder, formatDay(lastDay)];
  try {
    const { stdout } = await promisify(execFile)('python3', args, { maxBuffer: OUTPUT_BYTES_MAX });
    return stdout.trim().split(/\r?\n/);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return null;
    throw error;
  }
}

/**
 * Compares the ledger's lines with the Python model's as multisets, so that duplicates show too.
 * Returns a message for each line that differs.
 */
export function differences(booked: readonly string[], expected: readonly string[]): string[] {
  const surplus = new Map<string, number>();
  for (const line of booked) surplus.set(line, (surplus.get(line) ?? 0) + 1);
  for (const line of expected) surplus.set(line, (surplus.get(line) ?? 0) - 1);
  return [...surplus]
    .filter(([, count]) => count !== 0)
    .map(([line, count]) => `${count > 0 ? 'only the ledger' : 'only Python'} has ${line}`);
}

/**
 * Counts the (loan, day) pairs on which the ledger collected more than the Python model (`twice`),
 * and less (`leftOut`).
 */
export function miscollected(
  booked: readonly string[],
  expected: readonly string[],
): { twice: number; leftOut: number } {
  const surplus = new Map<string, bigint>();
  for (const [sign, lines] of [
    [1n, booked],
    [-1n, expected],
  ] as const) {
    for (const line of lines) {
      const [, key, amount] = /^collection,(.*),(\d+)$/.exec(line) ?? [];
      if (key !== undefined) surplus.set(key, (surplus.get(key) ?? 0n) + sign * BigInt(amount!));
    }
  }
  const all = [...surplus.values()];
  return {
    twice: all.filter((amount) => amount > 0n).length,
    leftOut: all.filter((amount) => amount < 0n).length,
  };
}
