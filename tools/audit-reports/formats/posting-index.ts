import Database from 'better-sqlite3';
import type { SideTotal } from './camt053-xml.ts';

/**
 * Points to a debit or credit in an audit bundle: its unit, and its record's index in that unit's
 * file.
 */
export interface PostingRef {
  readonly unit: number;
  readonly entry: number;
  readonly isCredit: 0 | 1;
}

/**
 * How a posting relates to a statement. Only an `entry` is listed. `before` and `after` are outside
 * the requested days, and `limit` changes the overdraft limit.
 */
export type PostingKind = 'before' | 'entry' | 'after' | 'limit';

/**
 * An index of millions of postings by account, each account's in the order of adding. It is a
 * temporary SQLite file (in $SQLITE_TMPDIR) that goes away with the process, and takes about 100
 * bytes of disk per posting and little memory.
 */
export class PostingIndex {
  count = 0;
  /**
   * Ids of the requests that reversed a repayment on a credit line. Statements use them to flag the
   * resulting correction entries as reversals.
   */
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
      'SELECT unit, entry, isCredit FROM posting WHERE account = ? AND part = ? ORDER BY number',
    );
    this.#sum = this.#db
      .prepare(
        'SELECT part, isCredit, count(*), sum(minor) FROM posting WHERE account = ? GROUP BY 1, 2',
      )
      .raw()
      .safeIntegers();
  }

  /**
   * Adds a posting. `account` is the id as 16 little-endian bytes. `minor` is the amount, and must
   * be below 2^63.
   */
  add(
    account: Buffer,
    { unit, entry, isCredit }: PostingRef,
    minor: bigint,
    kind: PostingKind,
  ): void {
    this.#insert.run(account, unit, entry, isCredit, minor, kind);
    if (kind === 'entry') this.count += 1;
  }

  /** Builds the index. Call it once, after the last `add` and before the first query. */
  finish(): void {
    // One bulk sort is faster than inserting in random order, which would touch a different page
    // each time.
    this.#db.exec(`
      INSERT INTO posting
        SELECT account, rowid, unit, entry, isCredit, minor, part FROM added ORDER BY account, rowid;
      DROP TABLE added;
      COMMIT`);
  }

  of(account: Buffer, kind: PostingKind = 'entry'): IterableIterator<PostingRef> {
    return this.#select.iterate(account, kind) as IterableIterator<PostingRef>;
  }

  /**
   * Returns a function that gives the count and sum of the account's credits or debits of one kind.
   */
  totalsOf(account: Buffer): (kind: PostingKind, isCredit: 0 | 1) => SideTotal {
    const rows = this.#sum.all(account) as [PostingKind, bigint, bigint, bigint][];
    return (kind, isCredit) => {
      const row = rows.find((one) => one[0] === kind && Number(one[1]) === isCredit);
      return { count: Number(row?.[2] ?? 0), minor: row?.[3] ?? 0n };
    };
  }

  close(): void {
    this.#db.close();
  }
}
