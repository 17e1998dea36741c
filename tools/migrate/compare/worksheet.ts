import Database from 'better-sqlite3';
import type { Day } from './days.ts';

/** An account's balance at the end of a day, as the old core has it. */
export interface OldBalance {
  /** The account's number in the old core. */
  readonly account: bigint;
  readonly day: Day;
  /** The balance counts minor units, with the sign that the old core gives it. */
  readonly balance: bigint;
  /** The place of the row's file among all that were read, from 0 on. */
  readonly file: number;
  readonly line: number;
}

interface StoredBalance extends Omit<OldBalance, 'account' | 'balance'> {
  readonly account: string;
  readonly balance: string;
}

const CACHE_KIB = 32_768;
/** A finding names at most this many of the ledger's accounts that have one number. */
const NAMESAKES_MAX = 10;

/**
 * Sorts the old core's balances, and sets the ledger's accounts beside them. Both may be larger
 * than memory, so they lie in a temporary database, which SQLite deletes however the process ends.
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
      .prepare<[string], string>(`SELECT id FROM accounts WHERE account = ? LIMIT ${NAMESAKES_MAX}`)
      .pluck();
  }

  addBalance({ account, day, file, line, balance }: OldBalance): void {
    this.#addBalance.run(keyOf(account), day, file, line, `${balance}`);
  }

  /** Call this once, when all balances are added. */
  sort(): void {
    this.#db.exec('INSERT INTO balances SELECT * FROM unsorted ORDER BY account, day, file, line');
  }

  /** Gives two rows that have different balances for one account and day, if there are any. */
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

  /** Gives null if there are no balances. */
  span(): { readonly firstDay: Day; readonly lastDay: Day } | null {
    const span = this.#db
      .prepare<[], { firstDay: Day | null; lastDay: Day }>(
        'SELECT min(day) AS firstDay, max(day) AS lastDay FROM balances',
      )
      .get()!;
    return span.firstDay === null ? null : { firstDay: span.firstDay, lastDay: span.lastDay };
  }

  /** Notes that the ledger's account `id` has this number of the old core. */
  addAccount(account: bigint, id: bigint): void {
    this.#addAccount.run(keyOf(account), keyOf(id));
  }

  idsOf(account: bigint): bigint[] {
    return this.#idsOf.all(keyOf(account)).map(numberOf);
  }

  /** Yields the balances of each account, one for a day, in the order of accounts and days. */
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

  /** Yields the ledger's accounts of which the old core has no balance. */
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

/** SQLite's integers have 64 bits. A letter for the count of digits lets texts sort as numbers. */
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
