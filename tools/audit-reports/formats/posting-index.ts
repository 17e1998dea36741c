import Database from 'better-sqlite3';
import type { Side } from './camt053-xml.ts';

/** The place of an entry: the unit whose records have it, and its number there. */
export interface Posting {
  readonly unit: number;
  readonly entry: number;
  readonly isCredit: 0 | 1;
}

/**
 * Finds the entries of one account among millions, in the order in which they were added. SQLite
 * keeps them in a temporary file (in $SQLITE_TMPDIR) that ends with the process. An entry takes
 * about 100 bytes there, and little memory.
 */
export class PostingIndex {
  count = 0;
  readonly #db = new Database('');
  readonly #insert: Database.Statement;
  readonly #select: Database.Statement;
  readonly #sum: Database.Statement;

  constructor() {
    this.#db.exec(`
      PRAGMA journal_mode = OFF;
      PRAGMA synchronous = OFF;
      PRAGMA cache_size = -65536;
      CREATE TABLE added(account BLOB, unit INTEGER, entry INTEGER, isCredit INTEGER, minor INTEGER);
      CREATE TABLE posting(
        account BLOB, number INTEGER, unit INTEGER, entry INTEGER, isCredit INTEGER, minor INTEGER,
        PRIMARY KEY(account, number)
      ) WITHOUT ROWID;
      BEGIN`);
    this.#insert = this.#db.prepare('INSERT INTO added VALUES (?, ?, ?, ?, ?)');
    this.#select = this.#db.prepare(
      'SELECT unit, entry, isCredit FROM posting WHERE account = ? ORDER BY number',
    );
    this.#sum = this.#db
      .prepare('SELECT count(*), sum(minor) FROM posting WHERE account = ? AND isCredit = ?')
      .raw()
      .safeIntegers();
  }

  /** `account` has the 16 bytes of the id in an entry. `minor` must be below 2^63. */
  add(account: Buffer, { unit, entry, isCredit }: Posting, minor: bigint): void {
    this.#insert.run(account, unit, entry, isCredit, minor);
    this.count += 1;
  }

  /** Call this once, after everything was added and before anything is asked for. */
  finish(): void {
    // Sorting all entries at once is faster, because entries in any order would each touch another
    // page.
    this.#db.exec(`
      INSERT INTO posting
        SELECT account, rowid, unit, entry, isCredit, minor FROM added ORDER BY account, rowid;
      DROP TABLE added;
      COMMIT`);
  }

  of(account: Buffer): IterableIterator<Posting> {
    return this.#select.iterate(account) as IterableIterator<Posting>;
  }

  sideOf(account: Buffer, isCredit: 0 | 1): Side {
    const [count, minor] = this.#sum.get(account, isCredit) as [bigint, bigint | null];
    return { count: Number(count), minor: minor ?? 0n };
  }

  close(): void {
    this.#db.close();
  }
}
