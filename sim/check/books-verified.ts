import { CheckedFile } from '../../server/books/file/checked-file.ts';
import { BooksCorruption } from '../../server/books/file/checksums/corruption-error.ts';
import { tablesOf } from '../../server/books/file/checksums/tables.ts';
import { readMeta } from '../../server/books/file/schema.ts';
import { DifferenceError } from '../../server/books/verify/difference.ts';
import { checkContents } from '../../server/books/verify/verify.ts';
import type { BooksTables } from '../books/tables.ts';
import { type CheckedRun, type Checker, checkResult } from './checker.ts';
import { replicasOf, unitNumbers } from './cluster-view.ts';

/**
 * Checks that each replica's books pass `verify-books`, which also covers index entries that no
 * client has read.
 */
export const booksVerified: Checker<Pick<CheckedRun, 'world'>> = {
  name: 'books verified',
  check({ world }) {
    const wrong: string[] = [];
    let checked = 0;
    for (const unit of unitNumbers(world)) {
      for (const { server } of replicasOf(world, unit)) {
        const problem = verifyTables(world.host(server).books.get(unit)!.tables);
        if (problem !== null) wrong.push(`unit ${unit}, server ${server}: ${problem}`);
        checked += 1;
      }
    }
    return checkResult(this.name, checked, wrong);
  },
};

/** Runs the checks of `verify-books` on open books, and returns the first problem or null. */
export function verifyTables({ file, database }: BooksTables): string | null {
  const opened = new CheckedFile(file, { open: () => database });
  try {
    const tables = tablesOf(database);
    tables.atomically(() => [...checkContents(opened, readMeta(database)), ...tables.check()]);
    return null;
  } catch (error) {
    if (error instanceof BooksCorruption) return `${error.table}: ${error.text}`;
    if (!(error instanceof DifferenceError)) throw error;
    const { table, row, expected, found } = error.difference;
    return `${table}: ${row}: ${found}, not ${expected}`;
  }
}
