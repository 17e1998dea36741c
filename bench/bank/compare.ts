import { execFile } from 'node:child_process';
import { copyFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { type Day, formatDay, formatRate, type Loan } from '../../bank/index.ts';
import { INTEREST_PROGRAM } from '../../package/files.ts';
import { type Books, ORDERS_HEADER } from './books.ts';

const OUTPUT_BYTES_MAX = 2 ** 29 - 64;

/** Writes all that the Python program needs, the program itself, and what the ledger has booked. */
export function writeLists(
  folder: string,
  charter: object,
  loans: readonly Loan[],
  books: Books,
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
  write('orders.csv', [ORDERS_HEADER, ...books.orders]);
  write('booked.csv', [...books.charges, ...books.totals].sort());
  copyFileSync(INTEREST_PROGRAM, join(folder, 'interest.py'));
}

/** Gives the charges and totals that Python works out from the lists, or null without python3. */
export async function workedOut(folder: string, lastDay: Day): Promise<string[] | null> {
  const args = [join(folder, 'interest.py'), folder, formatDay(lastDay)];
  try {
    const { stdout } = await promisify(execFile)('python3', args, { maxBuffer: OUTPUT_BYTES_MAX });
    return stdout.trim().split(/\r?\n/);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return null;
    throw error;
  }
}

/** Names each line that one side has more often than the other, so also one that is booked twice. */
export function differences(booked: readonly string[], expected: readonly string[]): string[] {
  const surplus = new Map<string, number>();
  for (const line of booked) surplus.set(line, (surplus.get(line) ?? 0) + 1);
  for (const line of expected) surplus.set(line, (surplus.get(line) ?? 0) - 1);
  return [...surplus]
    .filter(([, count]) => count !== 0)
    .map(([line, count]) => `${count > 0 ? 'only the ledger' : 'only Python'} has ${line}`);
}
