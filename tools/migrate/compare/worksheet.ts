import Database from 'better-sqlite3';
import type { Day } from '../../../bank/basics/dates.ts';

/** An account's end-of-day balance, as exported from the old core banking system. */
export interface OldBalance {
  /** The account's number in the old core banking system. */
  readonly account: bigint;
  readonly day: Day;
  /** The balance in minor units, in the old core banking system's sign convention. */
  readonly balance: bigint;
  /** Index of the row's file among the input files, from 0. */
  readonly file: number;
  readonly line: number;
}

interface StoredBalance extends Omit<OldBalance, 'account' | 'balance'> {
  readonly account: string;
  readonly balance: string;
}

const CACHE_KIB = 32_768;
/** Maximum number of ledger accounts that are reported as having the same old account number. */
const MATCHES_MAX = 10;

/**
 * Sorts the old core banking system's balances, and joins them with the ledger's accounts. Both may
 * exceed memory, so they are in a temporary database, which SQLite deletes however the process
 * ends.
 */
export class Worksheet {
  readonly #db = new Database('');
  readonly #addBalance: Database.Statement;
  readonly #addAccount: Database.Statement;
  readonly #idsOf: Database.Statement<[string], string>;

  constructor() {
    this.#db.exec(`
      PRAGMA journal_mode = OFF;
      PRAGMA temp_store = FILE;
      PRAGMA cache_size = -${CACHE_KIB};
      CREATE TABLE unsorted (account TEXT, day INT, file INT, line INT, balance TEXT);
      CREATE TABLE balances (account TEXT, day INT, file INT, line INT, balance TEXT,
        PRIMARY KEY (account, day, file, line)) WITHOUT ROWID;
      CREATE TABLE accounts (account TEXT, id TEXT, PRIMARY KEY (account, id)) WITHOUT ROWID;
      BEGIN`);
    this.#addBalance = this.#db.prepare('INSERT INTO unsorted VALUES (?, ?, ?, ?, ?)');
    this.#addAccount = this.#db.prepare('INSERT INTO accounts VALUES (?, ?)');
    this.#idsOf = this.#db
      .prepare<[string], string>(`SELECT id FROM accounts WHERE account = ? LIMIT ${MATCHES_MAX}`)
      .pluck();
  }

  addBalance({ account, day, file, line, balance }: OldBalance): void {
    this.#addBalance.run(keyOf(account), day, file, line, `${balance}`);
  }

  /** Sorts the balances. Call it once, after the last `addBalance` and before any read. */
  sort(): void {
    this.#db.exec('INSERT INTO balances SELECT * FROM unsorted ORDER BY account, day, file, line');
  }

  /**
   * Returns two rows with different balances for the same account and day, or null if there are
   * none.
   */
  contradiction(): readonly [OldBalance, OldBalance] | null {
    const rows = this.#db
      .prepare<[], StoredBalance>(
        `SELECT account, day, file, min(line) AS line, balance FROM balances
         WHERE (account, day) = (SELECT account, day FROM balances GROUP BY account, day
                                 HAVING min(balance) <> max(balance) LIMIT 1)
         GROUP BY balance ORDER BY file, line LIMIT 2`,
      )
      .all()
      .map(balanceOf);
    return rows.length === 0 ? null : [rows[0]!, rows[1]!];
  }

  /** Returns the first and last day of the balances, or null if there are none. */
  span(): { readonly firstDay: Day; readonly lastDay: Day } | null {
    const span = this.#db
      .prepare<[], { firstDay: Day | null; lastDay: Day }>(
        'SELECT min(day) AS firstDay, max(day) AS lastDay FROM balances',
      )
      .get()!;
    return span.firstDay === null ? null : { firstDay: span.firstDay, lastDay: span.lastDay };
  }

  /**
   * Records that the ledger account `id` has the number `account` in the old core banking system.
   */
  addAccount(account: bigint, id: bigint): void {
    this.#addAccount.run(keyOf(account), keyOf(id));
  }

  idsOf(account: bigint): bigint[] {
    return this.#idsOf.all(keyOf(account)).map(numberOf);
  }

  /** Yields each account's balances, one per day, ordered by account and day. */
  *accounts(): Generator<OldBalance[], void, undefined> {
    const all = 'SELECT * FROM balances ORDER BY account, day, file, line';
    let balances: OldBalance[] = [];
    for (const stored of this.#db.prepare<[], StoredBalance>(all).iterate()) {
      const row = balanceOf(stored);
      const last = balances.at(-1);
      if (last !== undefined && last.account !== row.account) {
        yield balances;
        balances = [row];
      } else if (last?.day !== row.day) balances.push(row);
    }
    if (balances.length > 0) yield balances;
  }

  /** Yields the ledger's accounts for which the exported files have no balance. */
  *unlisted(): Generator<{ readonly account: bigint; readonly id: bigint }, void, undefined> {
    const rows = this.#db.prepare<[], { account: string; id: string }>(
      `SELECT * FROM accounts
       WHERE NOT EXISTS (SELECT 1 FROM balances WHERE account = accounts.account) ORDER BY account`,
    );
    for (const { account, id } of rows.iterate())
      yield { account: numberOf(account), id: numberOf(id) };
  }

  close(): void {
    this.#db.close();
  }
}

/**
 * Encodes a u128 as text that sorts numerically, because SQLite's integers have only 64 bits: a
 * letter for the number of hex digits, then the digits.
 */
function keyOf(number: bigint): string {
  const digits = number.toString(16);
  return String.fromCharCode(64 + digits.length) + digits;
}

function numberOf(key: string): bigint {
  return BigInt(`0x${key.slice(1)}`);
}

function balanceOf({ account, day, file, line, balance }: StoredBalance): OldBalance {
  return { account: numberOf(account), day, file, line, balance: BigInt(balance) };
}
