import type { Database, Statement } from 'better-sqlite3';
import { wordsOf } from '../../../../ledger/words.ts';
import { BooksCorruption } from './corruption-error.ts';
import { halvesOf, hashValues, hashWords, type SqlValue } from './hash.ts';
import { INTEGER, LAYOUTS, TABLE_NAMES, type TableLayout, type TableName } from './layouts.ts';
import type { NodeStore } from './nodes.ts';
import { compare, type EntryVisitor, MerkleTree } from './tree.ts';

/**
 * The values of a table's key columns. A whole row can be passed too, because its key columns come
 * first.
 */
export type TableKey = readonly SqlValue[];

/**
 * A range of keys in a table. It begins at `start` (inclusive) or `after` (exclusive), and ends at
 * `end` (inclusive). A missing bound is open.
 */
export interface KeyRange {
  readonly start?: TableKey | undefined;
  readonly after?: TableKey | undefined;
  readonly end?: TableKey | undefined;
  readonly limit?: number;
  /** Whether to scan in descending order. `start` is then the greatest key. */
  readonly reversed?: boolean | undefined;
}

export function between(least: TableKey, greatest: TableKey, reversed: boolean): KeyRange {
  return reversed ? { start: greatest, end: least, reversed } : { start: least, end: greatest };
}

interface Connection {
  readonly database: Database;
  readonly nodes: NodeStore;
  get(name: TableName): CheckedTable;
  atomically<T>(work: () => T): T;
}

const PAGE_ROWS_MAX = 512;
const SIGN_BIT = 0x8000_0000;

/**
 * Access to one SQLite table or index together with its Merkle tree. Writes update both, and reads
 * throw `BooksCorruption` unless they agree.
 */
export class CheckedTable {
  readonly #connection: Connection;
  readonly #name: TableName;
  readonly #layout: TableLayout;
  readonly #tree: MerkleTree;
  /** Width of each key column in the Merkle tree, in words. */
  readonly #widths: readonly number[];
  readonly #keyWords: number;
  /** The names of the key columns, comma-separated for SQL. */
  readonly #key: string;
  readonly #columns: string;
  /** The table's partial indexes, which hold some of its rows under the same keys. */
  readonly #partial: readonly TableName[];
  readonly #entry: Uint32Array;
  readonly #statements: Record<string, Statement> = {};

  constructor(connection: Connection, name: TableName) {
    const layout: TableLayout = LAYOUTS[name];
    this.#connection = connection;
    this.#name = name;
    this.#layout = layout;
    this.#widths = Object.values(layout.key);
    this.#keyWords = this.#widths.reduce((sum, width) => sum + width);
    this.#key = Object.keys(layout.key).join();
    this.#columns = layout.values ? `${this.#key}, ${layout.values}` : this.#key;
    this.#partial = TABLE_NAMES.filter((other) => {
      const { of, where }: TableLayout = LAYOUTS[other];
      return of === name && where !== undefined;
    });
    this.#tree = new MerkleTree(connection.nodes, TABLE_NAMES.indexOf(name), this.#keyWords);
    this.#entry = new Uint32Array(this.#keyWords + 1);
  }

  /** Top hash of the table's Merkle tree. It changes whenever a row does. */
  get checksum(): number {
    return this.#connection.atomically(() => this.#tree.checksum);
  }

  get count(): number {
    return this.#connection.atomically(() => this.#walk({}, () => true));
  }

  get<Row extends SqlValue[]>(...key: SqlValue[]): Row | undefined {
    return this.rows<Row>({ start: key, end: key, limit: 1 })[0];
  }

  /**
   * Returns the row of a single-row table. Throws `BooksCorruption` for any other number of rows.
   */
  only<Row extends SqlValue[]>(): Row {
    const rows = this.rows<Row>();
    if (rows.length !== 1) throw this.#corrupt(`it has ${rows.length} rows instead of one`);
    return rows[0]!;
  }

  last<Row extends SqlValue[]>(): Row | undefined {
    return this.rows<Row>({ reversed: true, limit: 1 })[0];
  }

  /**
   * Returns the rows in `range`. The Merkle tree says which rows exist, and SQLite must return
   * exactly those.
   */
  rows<Row extends SqlValue[]>(range: KeyRange = {}): Row[] {
    return this.#connection.atomically(() => {
      const count = this.#walk(range, () => true);
      // At the end of the table, request one extra row to verify that there is none.
      const wanted = range.end === undefined && count !== range.limit ? count + 1 : count;
      if (wanted === 0) return [];
      const rows = this.#select(range, wanted, 'rows') as Row[];
      let i = 0;
      this.#walk(range, (words, at) => {
        const row = rows[i++];
        if (row && this.#isRow(row, words, at)) return true;
        throw this.#wrongRow(words, at);
      });
      if (rows.length > count)
        throw this.#corrupt('it has a row that was deleted or never written');
      return rows;
    });
  }

  /**
   * Yields the rows of a range in batches of doubling size, so that a caller who stops early wastes
   * few reads.
   */
  *pages<Row extends SqlValue[]>(range: Omit<KeyRange, 'limit'> = {}): Generator<Row[]> {
    for (let limit = 2, { after } = range; ; limit = Math.min(2 * limit, PAGE_ROWS_MAX)) {
      const rows = this.rows<Row>({ ...range, after, limit });
      yield rows;
      if (rows.length < limit) return;
      after = rows.at(-1);
    }
  }

  *each<Row extends SqlValue[]>(range: Omit<KeyRange, 'limit'> = {}): Generator<Row> {
    for (const rows of this.pages<Row>(range)) yield* rows;
  }

  /**
   * Verifies all rows against the Merkle tree, and yields between transactions. It also looks up
   * each row by key, because a scan doesn't read the keys in SQLite's interior pages, where one
   * wrong key hides rows from lookups.
   */
  *check(): Generator<void> {
    const { of, where = 'TRUE' } = this.#layout;
    const search = this.#prepare(
      `SELECT 1 FROM ${of ? `${of} INDEXED BY ` : ''}${this.#name} WHERE ${where} AND ${this.#keyIs('=')}`,
    ).pluck();
    const pages: Generator<SqlValue[][], void> = this.pages();
    const checkPage = (): boolean => {
      const { done, value: rows } = pages.next();
      if (done) return false;
      for (const row of rows)
        if (search.get(row.slice(0, this.#widths.length)) === undefined)
          throw this.#wrongRow(this.#keyOf(row), 0);
      return true;
    };
    while (this.#connection.atomically(checkPage)) yield;
  }

  /**
   * Returns the concatenated values of a range, for a table whose value is one blob of words. It
   * takes a quarter of the time of `rows`. `wordsAt` must return the length of the value that
   * starts at `at`.
   */
  joined(range: KeyRange, wordsAt: (values: Uint32Array, at: number) => number): Uint32Array {
    return this.#connection.atomically(() => {
      const count = this.#walk(range, () => true);
      const blob = count === 0 ? null : this.#select(range, count, 'joined')[0]![0];
      const values = blob instanceof Uint8Array ? wordsOf(blob) : new Uint32Array(0);
      let end = 0;
      this.#walk(range, (words, at) => {
        const length = wordsAt(values, end);
        end += length;
        const checksum = end <= values.length ? hashWords(values, end - length, length) : -1;
        if (checksum === words[at + this.#keyWords]) return true;
        throw this.#wrongRow(words, at);
      });
      return values.subarray(0, end);
    });
  }

  insert(...row: SqlValue[]): void {
    this.#statements.insert ??= this.#prepare(
      `INSERT OR FAIL INTO ${this.#name} (${this.#columns}) VALUES (${placeholders(this.#columns)})`,
    );
    this.#statements.insert.run(row);
    this.track(...row);
  }

  /** Updates the row in place, or inserts it if its key is new. */
  put(...row: SqlValue[]): void {
    const columns = this.#layout.values ?? this.#key;
    const key = row.slice(0, this.#widths.length);
    this.#statements.put ??= this.#prepare(
      `UPDATE ${this.#name} SET (${columns}) = (${placeholders(columns)}) WHERE ${this.#keyIs('=')}`,
    );
    const values = row.length > key.length ? row.slice(key.length) : key;
    if (this.#statements.put.run(values, key).changes === 0) this.insert(...row);
    else this.track(...row);
  }

  /** Deletes the rows with keys from `start` through `end`, and returns their number. */
  delete(start: TableKey, end: TableKey = start): number {
    const { length } = this.#widths;
    const count = this.untrack({ start, end });
    if (count === 0) return 0;
    this.#statements.delete ??= this.#prepare(
      `DELETE FROM ${this.#name} WHERE ${this.#keyIs('>=')} AND ${this.#keyIs('<=')}`,
    );
    const { changes } = this.#statements.delete.run(start.slice(0, length), end.slice(0, length));
    if (changes !== count) throw this.#corrupt(`${changes} rows were deleted instead of ${count}`);
    return count;
  }

  clear(): void {
    this.untrack({});
    this.#connection.database.exec(`DELETE FROM ${this.#name}`);
  }

  /** Records a row in the Merkle tree only. Use it after writing the row with your own SQL. */
  track(...row: SqlValue[]): void {
    this.#track(row, hashValues(row, this.#widths.length));
  }

  /**
   * Adds a row to the table's Merkle tree without writing it to SQLite, for callers that insert it
   * with their own SQL. Its key is an integer, and its value is the `count` words from `words[at]`.
   */
  trackWords(key: number | bigint, words: Uint32Array, at: number, count: number): void {
    this.#track([key], hashWords(words, at, count));
  }

  /**
   * Builds the Merkle tree from the rows that SQLite has, which it can't verify. Yields after each
   * batch.
   */
  *trackAll(): Generator<void> {
    for (let after: TableKey | undefined; ; yield) {
      const rows = this.#select({ after }, PAGE_ROWS_MAX, 'rows');
      if (rows.length === 0) return;
      if (after && compare(this.#keyOf(after), 0, this.#keyOf(rows.at(-1)!), this.#keyWords) >= 0)
        throw this.#corrupt('its rows are out of order');
      this.#connection.atomically(() => {
        for (const row of rows) this.track(...row);
      });
      after = rows.at(-1);
    }
  }

  /**
   * Removes a range of rows from the Merkle trees of the table and its partial indexes, but not
   * from SQLite. Returns their number.
   */
  untrack({ start, end }: KeyRange): number {
    return this.#connection.atomically(() => {
      for (const index of this.#partial) this.#connection.get(index).untrack({ start, end });
      for (let count = 0; ;) {
        const keys: Uint32Array[] = [];
        const take: EntryVisitor = (words, at) =>
          keys.push(words.slice(at, at + this.#keyWords)) > 0;
        count += this.#walk({ start, end, limit: PAGE_ROWS_MAX }, take);
        for (const key of keys) this.#tree.remove(key);
        if (keys.length < PAGE_ROWS_MAX) return count;
      }
    });
  }

  #track(key: TableKey, checksum: number): void {
    this.#connection.atomically(() => {
      this.#keyOf(key, this.#entry)[this.#keyWords] = checksum;
      this.#tree.put(this.#entry);
    });
  }

  /** Visits the Merkle tree's entries in the range, and returns their number. */
  #walk(
    { start, after, end, limit = Infinity, reversed = false }: KeyRange,
    visit: EntryVisitor,
  ): number {
    if (limit <= 0) return 0;
    const keyWords = this.#keyWords;
    const from = after ?? start;
    const first = from ? this.#keyOf(from) : new Uint32Array(keyWords).fill(reversed ? -1 : 0);
    const last = end === from ? end && first : end && this.#keyOf(end);
    let count = 0;
    this.#tree.walk(first, reversed, (words, at) => {
      if (after && count === 0 && compare(words, at, first, keyWords) === 0) return true;
      if (last && compare(words, at, last, keyWords) * (reversed ? -1 : 1) > 0) return false;
      return visit(words, at) && ++count < limit;
    });
    return count;
  }

  /**
   * Queries SQLite for `count` rows from the start of the range, unverified. With 'joined' it
   * returns their values as one blob.
   */
  #select(
    { start, after, reversed }: KeyRange,
    count: number,
    form: 'rows' | 'joined',
  ): SqlValue[][] {
    const from = after ?? start;
    const relation = from ? (reversed ? '<' : '>') + (after ? '' : '=') : '';
    const order = reversed ? 'DESC' : 'ASC';
    const name = form + relation + order;
    if (this.#statements[name] === undefined) {
      const { of, where = 'TRUE', values } = this.#layout;
      // With a bare variable as LIMIT, SQLite would recompile the statement on each call.
      const rows = `SELECT ${this.#columns} FROM ${of ? `${of} INDEXED BY ` : ''}${this.#name}
        WHERE ${where} AND ${from ? this.#keyIs(relation) : 'TRUE'}
        ORDER BY ${this.#key.replace(/\w+/g, `$& ${order}`)} LIMIT +?`;
      const joined = `SELECT CAST(group_concat(${values}, '') AS BLOB) FROM (${rows})`;
      this.#statements[name] = this.#prepare(form === 'rows' ? rows : joined)
        .raw()
        .safeIntegers();
    }
    return this.#statements[name].all(
      from?.slice(0, this.#widths.length) ?? [],
      count,
    ) as SqlValue[][];
  }

  /**
   * Whether a row from SQLite matches the key and checksum of the Merkle tree entry at `words[at]`.
   * Integers are read as bigint, so a `number` is a float, which only corruption can cause.
   */
  #isRow(row: TableKey, words: Uint32Array, at: number): boolean {
    return (
      !row.some((value) => typeof value === 'number') &&
      compare(words, at, this.#keyOf(row, this.#entry), this.#keyWords) === 0 &&
      hashValues(row, this.#widths.length) === words[at + this.#keyWords]
    );
  }

  /**
   * Encodes a key as words that sort in the same order as the key does in SQLite. Short blobs are
   * padded with zeros.
   */
  #keyOf(key: TableKey, words: Uint32Array = new Uint32Array(this.#keyWords)): Uint32Array {
    for (let column = 0, at = 0; at < this.#keyWords; at += this.#widths[column++]!) {
      const value = key[column];
      const width = this.#widths[column]!;
      if (width === INTEGER && (typeof value === 'bigint' || typeof value === 'number')) {
        const halves = halvesOf(value);
        words[at] = halves[1]! ^ SIGN_BIT;
        words[at + 1] = halves[0]!;
      } else if (width > INTEGER && value instanceof Buffer && value.length % 4 === 0) {
        for (let i = 0; i < width; i++)
          words[at + i] = 4 * i < value.length ? value.readUInt32BE(4 * i) : 0;
      } else throw this.#corrupt('a key has the wrong type');
    }
    return words;
  }

  #keyIs(relation: string): string {
    return `(${this.#key}) ${relation} (${placeholders(this.#key)})`;
  }

  #prepare(sql: string): Statement {
    return this.#connection.database.prepare(sql);
  }

  #wrongRow(words: Uint32Array, at: number): BooksCorruption {
    const key = this.#widths.map((width) => {
      let value = 0n;
      for (const end = at + width; at < end; at++) value = (value << 32n) | BigInt(words[at]!);
      return width === INTEGER ? value - 2n ** 63n : value;
    });
    return this.#corrupt(`row ${key.join('/')} is missing, or fails its checksum`);
  }

  #corrupt(text: string): BooksCorruption {
    return new BooksCorruption(this.#connection.database.name, this.#name, text);
  }
}

function placeholders(columns: string): string {
  return columns.replace(/\w+/g, '?');
}
