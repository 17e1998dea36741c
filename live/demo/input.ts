import type { BankFile } from '../../tools/migrate/book/book.ts';
import { parseBook, readBook } from '../../tools/migrate/book/csv.ts';
import { generateBook } from '../../tools/migrate/generate/generate.ts';
import { compareBalances, expectedBalances } from '../../tools/migrate/replay/balances.ts';

/**
 * Number of rows that the demo generates without `--input`. Booking them takes 40 s at 2,000
 * rows/s.
 */
const GENERATED_ROWS = 80_000;
const GENERATED_SEED = 1;

export interface ExpectedBalances {
  /**
   * Number of rows whose recorded balance equals the running sum of their account's amounts in the
   * input file.
   */
  readonly balancesExact: number;
  /** Largest difference between a row's recorded balance and the running sum, in minor units. */
  readonly balanceOffMax: number;
}

export interface DemoInput {
  readonly book: BankFile;
  /**
   * The balance statistics that a correct ledger must produce, computed by adding up the file's
   * amounts.
   */
  readonly expected: ExpectedBalances;
}

export async function readDemoInput(
  path: string | undefined,
  encoding?: string,
): Promise<DemoInput> {
  const book =
    path === undefined ? generated() : await readBook(path, { encoding, note: console.error });
  const { balancesExact, balanceOffMax } = compareBalances(book.rows, expectedBalances(book.rows));
  return { book, expected: { balancesExact, balanceOffMax: Number(balanceOffMax) } };
}

function generated(): BankFile {
  const text = [...generateBook({ seed: GENERATED_SEED, rows: GENERATED_ROWS })].join('');
  return parseBook('generated book', Buffer.from(text));
}
