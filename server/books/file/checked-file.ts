import type { Database } from 'better-sqlite3';
import { BooksDamage } from './checksums/damage.ts';
import { openToRead } from './connection.ts';

/** An open file of a unit's books whose errors name the file and the table. */
export class CheckedFile {
  readonly file: string;
  readonly database: Database;

  constructor(file: string, { open = openToRead } = {}) {
    this.file = file;
    this.database = open(file);
  }

  /** Adds the names of the file and the table to errors of SQLite. */
  reading<T>(table: string, read: () => T): T {
    try {
      return read();
    } catch (error) {
      if (!(error instanceof Error) || error.message.startsWith(this.file)) throw error;
      throw this.damage(table, error.message, error);
    }
  }

  damage(table: string, text: string, cause?: unknown): BooksDamage {
    return new BooksDamage(this.file, table, text, cause);
  }
}
