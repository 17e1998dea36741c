import type { Database, Statement } from 'better-sqlite3';

/**
 * The table with the entries of the cluster-wide audit log, one for each snapshot of all units
 * (epoch). They are stored because a server without all units can't recompute them. Stored entries
 * are contiguous, and end at the newest leaf. Older releases store only the leaf hashes, and ignore
 * this table.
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

  /**
   * Returns the number of the first entry from which all up to `size` are stored, or `size + 1` if
   * there are none. Clears the table if the last entry is missing.
   */
  firstOf(size: number): number {
    // An older release has appended leaves without storing their entries.
    if (this.of(size) === null) this.#database.exec('DELETE FROM entry');
    const first = this.#database.prepare('SELECT min(epoch) FROM entry').pluck().get();
    return (first as number | null) ?? size + 1;
  }
}
