import Sqlite from 'better-sqlite3';
import { checkBooks, isCorruption } from '../../server/books/copy/check.ts';
import type { BooksFolder } from './folder.ts';
import type { BooksTables } from './tables.ts';

const CHECK_PART_ROWS = 256;

/** Each flaw hits the row of a table that its place picks, or an account if the table has none. */
const TABLES = [
  ['transfer_row', 'row', 'timestamp > :base'],
  ['run_block', 'entries', 'true'],
  ['run_segment', 'fences', 'true'],
  ['account_row', 'row', 'true'],
] as const;

/** A row of the books is changed or lost. `place` is any u32. */
export interface Flaw {
  readonly place: number;
  readonly isLost: boolean;
}

/**
 * Gives a copy of the file that has the flaw. Only snapshots and checks read such copies, so the
 * flaw is one that no request meets. A server whose request does meet one ends.
 */
export function flawedCopy(folder: BooksFolder, tables: BooksTables, flaw: Flaw): string {
  const file = folder.newFile();
  tables.copyTo(file);
  const database = new Sqlite(file);
  const base = tables.archive.row;
  for (const [table, column, where] of [TABLES[flaw.place % TABLES.length]!, TABLES[3]]) {
    const all = database.prepare(`SELECT rowid, ${column} FROM ${table} WHERE ${where} ORDER BY 1`);
    const rows = all.raw().safeIntegers().all({ base }) as [bigint, Buffer][];
    const [key, value] = rows[(flaw.place >>> 2) % rows.length] ?? [];
    if (value === undefined) continue;
    value[(flaw.place >>> 8) % value.length]! ^= 1;
    // Nothing counts accounts but their numbers, so the last one can't be lost unseen by a snapshot.
    if (flaw.isLost && table !== 'account_row')
      database.prepare(`DELETE FROM ${table} WHERE rowid = ?`).run(key);
    else database.prepare(`UPDATE ${table} SET ${column} = ? WHERE rowid = ?`).run(value, key);
    break;
  }
  database.close();
  return file;
}

/** One pass of a server's background check. */
export class SimulatedCheck {
  readonly #folder: BooksFolder;
  readonly #steps: Generator<boolean>;

  constructor(folder: BooksFolder, file: string) {
    this.#folder = folder;
    this.#steps = checkBooks(file, CHECK_PART_ROWS);
    folder.open.add(this);
  }

  /** Goes on to the next pause. Gives what is corrupt, null at the end, and undefined before. */
  step(): string | null | undefined {
    try {
      for (let next = this.#steps.next(); next.done !== true; next = this.#steps.next()) {
        if (next.value) return undefined;
      }
    } catch (error) {
      if (isCorruption(error as Error)) return (error as Error).message;
      if ((error as { code?: string }).code !== 'copy_failed') throw error;
    }
    return null;
  }

  close(): void {
    this.#steps.return(undefined);
    this.#folder.open.delete(this);
  }
}
