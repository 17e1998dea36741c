import type { Database } from 'better-sqlite3';
import { BooksCorruption } from './checksums/corruption-error.ts';
import { openToRead } from './connection.ts';

/**
 * An open connection to a unit's SQLite file, with helpers that put the file and table names into
 * errors.
 */
export class CheckedFile {
  readonly file: string;
  readonly database: Database;

  constructor(file: string, { open = openToRead } = {}) {
    this.file = file;
    this.database = open(file);
  }

  /**
   * Runs `read`. An error that doesn't already name the file is wrapped in a corruption error that
   * names the file and `table`.
   */
  reading<T>(table: string, read: () => T): T {
    try {
      return read();
    } catch (error) {
      if (!(error instanceof Error) || error.message.startsWith(this.file)) throw error;
      throw this.corrupt(table, error.message, error);
    }
  }

  corrupt(table: string, text: string, cause?: unknown): BooksCorruption {
    return new BooksCorruption(this.file, table, text, cause);
  }
}
