import type { Database, Statement } from 'better-sqlite3';

/**
 * The entries of the log of epochs, which a server that lacks units can't compute again. They have
 * no gaps, and end with the newest leaf. Older releases store only the leaves, and ignore this table.
 */
export class EpochEntries {
  readonly #database: Database;
  readonly #get: Statement | null;

  constructor(database: Database) {
    this.#database = database;
    if (!database.readonly)
      database.exec(
        'CREATE TABLE IF NOT EXISTS entry (epoch INTEGER PRIMARY KEY, bytes BLOB NOT NULL) STRICT',
      );
    const exists = database.prepare("SELECT 1 FROM sqlite_schema WHERE name = 'entry'").get();
    this.#get = exists ? database.prepare('SELECT bytes FROM entry WHERE epoch = ?').pluck() : null;
  }

  of(epoch: number): Uint8Array | null {
    return (this.#get?.get(epoch) as Buffer | undefined) ?? null;
  }

  add(epoch: number, entry: Uint8Array): void {
    this.#database.prepare('INSERT OR REPLACE INTO entry VALUES (?, ?)').run(epoch, entry);
  }

  /** Gives the first epoch from which a log of this size has all entries. */
  firstOf(size: number): number {
    // An older release has added leaves since.
    if (this.of(size) === null) this.#database.exec('DELETE FROM entry');
    const first = this.#database.prepare('SELECT min(epoch) FROM entry').pluck().get();
    return (first as number | null) ?? size + 1;
  }
}
