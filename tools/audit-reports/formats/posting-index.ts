import Database from 'better-sqlite3';
import type { Side } from './camt053-xml.ts';

/** The place of an entry: the unit whose records have it, and its number there. */
export interface Posting {
  readonly unit: number;
  readonly entry: number;
  readonly isCredit: 0 | 1;
}

/** Only an `entry` is listed. The others lie outside the period, or change the overdraft limit. */
export type Part = 'before' | 'entry' | 'after' | 'limit';

/**
 * Finds the entries of one account among millions, in the order in which they were added. SQLite
 * keeps them in a temporary file (in $SQLITE_TMPDIR) that ends with the process. An entry takes
 * about 100 bytes there, and little memory.
 */
export class PostingIndex {
  count = 0;
  /** The ids of the orders that reversed a credit line's repayment. */
  readonly reversals = new Set<bigint>();
  readonly #db = new Database('');
  readonly #insert: Database.Statement;
  readonly #select: Database.Statement;
  readonly #sum: Database.Statement;

  constructor() {
    this.#db.exec(`
      PRAGMA journal_mode = OFF;
      PRAGMA synchronous = OFF;
      PRAGMA cache_size = -65536;
      CREATE TABLE added(account BLOB, unit INTEGER, entry INTEGER, isCredit INTEGER, minor INTEGER, part TEXT);
      CREATE TABLE posting(
        account BLOB, number INTEGER, unit INTEGER, entry INTEGER, isCredit INTEGER, minor INTEGER, part TEXT,
        PRIMARY KEY(account, number)
      ) WITHOUT ROWID;
      BEGIN`);
    this.#insert = this.#db.prepare('INSERT INTO added VALUES (?, ?, ?, ?, ?, ?)');
    this.#select = this.#db.prepare(
      "SELECT unit, entry, isCredit FROM posting WHERE account = ? AND part = 'entry' ORDER BY number",
    );
    this.#sum = this.#db
      .prepare(
        'SELECT part, isCredit, count(*), sum(minor) FROM posting WHERE account = ? GROUP BY 1, 2',
      )
      .raw()
      .safeIntegers();
  }

  /** `account` has the 16 bytes of the id in an entry. `minor` must be below 2^63. */
  add(account: Buffer, { unit, entry, isCredit }: Posting, minor: bigint, part: Part): void {
    this.#insert.run(account, unit, entry, isCredit, minor, part);
    if (part === 'entry') this.count += 1;
  }

  /** Call this once, after everything was added and before anything is asked for. */
  finish(): void {
    // Sorting all entries at once is faster, because entries in any order would each touch another
    // page.
    this.#db.exec(`
      INSERT INTO posting
        SELECT account, rowid, unit, entry, isCredit, minor, part FROM added ORDER BY account, rowid;
      DROP TABLE added;
      COMMIT`);
  }

  of(account: Buffer): IterableIterator<Posting> {
    return this.#select.iterate(account) as IterableIterator<Posting>;
  }

  /** Gives a function that tells the account's credits or debits in a part. */
  sidesOf(account: Buffer): (part: Part, isCredit: 0 | 1) => Side {
    const rows = this.#sum.all(account) as [Part, bigint, bigint, bigint][];
    return (part, isCredit) => {
      const row = rows.find((one) => one[0] === part && Number(one[1]) === isCredit);
      return { count: Number(row?.[2] ?? 0), minor: row?.[3] ?? 0n };
    };
  }

  close(): void {
    this.#db.close();
  }
}
