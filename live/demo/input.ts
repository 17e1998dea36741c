import type { Book } from '../../tools/migrate/book/book.ts';
import { parseBook, readBook } from '../../tools/migrate/book/csv.ts';
import { generateBook } from '../../tools/migrate/generate/generate.ts';
import { compareBalances, expectedBalances } from '../../tools/migrate/replay/balances.ts';

/** A run without --input books so many generated rows, which takes 40 s at 2,000 rows/s. */
const GENERATED_ROWS = 80_000;
const GENERATED_SEED = 1;

export interface Expectation {
  /** How many balances are as recorded by plain addition of the book itself. */
  readonly balancesExact: number;
  readonly balanceOffMax: number;
}

export interface DemoInput {
  readonly book: Book;
  /** What a correct ledger must show, by plain addition over the file. */
  readonly expected: Expectation;
}

export async function readInput(path: string | undefined, encoding?: string): Promise<DemoInput> {
  const book =
    path === undefined ? generated() : await readBook(path, { encoding, note: console.error });
  const { balancesExact, balanceOffMax } = compareBalances(book.rows, expectedBalances(book.rows));
  return { book, expected: { balancesExact, balanceOffMax: Number(balanceOffMax) } };
}

function generated(): Book {
  const text = [...generateBook({ seed: GENERATED_SEED, rows: GENERATED_ROWS })].join('');
  return parseBook('generated book', Buffer.from(text));
}
