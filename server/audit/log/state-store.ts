import { constants, zstdCompressSync, zstdDecompressSync } from 'node:zlib';
import type { Database, Statement } from 'better-sqlite3';
import { copyState } from '../../../ledger/audit/account-states.ts';
import { AuditError } from '../../../ledger/audit/error.ts';
import type { StateChunk } from '../../../ledger/audit/seal-state.ts';
import { SEALED_ACCOUNT_WORDS } from '../../../ledger/audit-layout.ts';
import { bytesOf, wordsOf } from '../../../ledger/words.ts';
import { slice } from '../../books/file/columns.ts';
import type { AuditBase } from './base.ts';

/**
 * Accounts per region, the range of account numbers whose states are stored together. A full region
 * takes 1 MiB.
 */
export const REGION_ACCOUNTS = 8_192;
/**
 * The states of a range of accounts (region) are written in full, instead of as a delta, once the
 * deltas since its last full copy add up to this multiple of its size.
 */
const DUE_TIMES = 2;
/**
 * The multiple that replaces DUE_TIMES for the rest of a balance snapshot, once the snapshot has
 * written one region in full. Many regions tend to reach DUE_TIMES in the same snapshot.
 * With this larger limit, their full writes are spread over several snapshots.
 */
const OVERDUE_TIMES = 3;
const CHUNK_BYTES = 128 << 10;
/** Maximum bytes deleted in one step, which takes a few milliseconds. No row is larger. */
const REMOVED_BYTES_MAX = 4 << 20;
const PAGE_BYTES = 4_096;

/**
 * Delta-encoded account states. A row has the accounts of one region (range of account numbers)
 * that changed at one balance snapshot (`epoch`): their numbers and their states. A row per account
 * would rewrite a page for each change. `behind` counts the states written since the region's last
 * full row, where a reader can stop. If `states` is shorter than its accounts need, it is a
 * Zstandard frame.
 */
export const STATES_TABLE = `CREATE TABLE states (
    region INTEGER NOT NULL,
    epoch INTEGER NOT NULL,
    behind INTEGER NOT NULL,
    accounts BLOB NOT NULL,
    states BLOB NOT NULL,
    PRIMARY KEY (region, epoch)
  ) STRICT`;

const NEWEST_FIRST = 'FROM states WHERE region = ? AND epoch <= ? ORDER BY epoch DESC';
const ADD = 'INSERT OR REPLACE INTO states VALUES (?, ?, ?, ?, ?)';
const HAS_TABLE = `SELECT 1 FROM sqlite_schema WHERE name = 'states'`;

/**
 * Reads a range of account states from the table of file format version 1, which stores each
 * account separately. Returns one row per account: its newest state in the snapshots (after,
 * epoch], or null if the table has none there. A statement per account would take 7 times as long.
 */
const SINGLE_STATES = `
  WITH RECURSIVE wanted (number) AS (
    SELECT :from UNION ALL SELECT number + 1 FROM wanted WHERE number + 1 < :to
  )
  SELECT (SELECT state FROM state WHERE account = number AND epoch > :after AND epoch <= :epoch
    ORDER BY epoch DESC LIMIT 1)
  FROM wanted
`;

/**
 * Stores the states of a unit's accounts at each balance snapshot, as deltas with periodic full
 * copies.
 */
export class StateStore {
  readonly #database: Database;
  readonly #base: () => AuditBase | null;
  /**
   * Statements for writing. They are prepared lazily, because an upgrade may create the table while
   * the file is open.
   */
  #writing: { readonly behind: Statement; readonly add: Statement } | null = null;

  /**
   * `base` returns the summary that replaces the unit's archived records, with the account states
   * at their end. Rows up to that point are never read, because they may be stale or half deleted.
   */
  constructor(database: Database, base: () => AuditBase | null = () => null) {
    this.#database = database;
    this.#base = base;
  }

  /**
   * Stores the account states that changed at the balance snapshot number `epoch`, at which the
   * unit has `count` accounts.
   */
  add(epoch: number, count: number, changed: Iterable<StateChunk>, compresses: boolean): void {
    if (this.#hasTable()) this.#append(epoch, count, changed, compresses ? compressed : bytesOf);
    else this.#addSingly(epoch, changed);
  }

  #hasTable(): boolean {
    return this.#database.prepare(HAS_TABLE).get() !== undefined;
  }

  #addSingly(epoch: number, changed: Iterable<StateChunk>): void {
    const add = this.#database.prepare('INSERT OR REPLACE INTO state VALUES (?, ?, ?)');
    for (const { accounts, states } of changed) {
      for (const [i, account] of accounts.entries())
        add.run(account, epoch, bytesOf(slice(states, SEALED_ACCOUNT_WORDS, i, 1)));
    }
  }

  #append(
    epoch: number,
    count: number,
    changed: Iterable<StateChunk>,
    blobOf: (states: Uint32Array) => Uint8Array,
  ): void {
    this.#writing ??= {
      behind: this.#database.prepare(`SELECT behind ${NEWEST_FIRST} LIMIT 1`).pluck(),
      add: this.#database.prepare(ADD),
    };
    const { behind: behindOf, add } = this.#writing;
    let dueTimes = DUE_TIMES;
    for (const { accounts, states } of byRegion(changed)) {
      const region = regionOf(accounts[0]!);
      const size = sizeOf(region, count);
      const before = (behindOf.get(region, epoch - 1) as number | undefined) ?? 0;
      const behind = accounts.length === size ? 0 : before + accounts.length;
      if (behind < size * dueTimes) {
        add.run(region, epoch, behind, bytesOf(accounts), blobOf(states));
        continue;
      }
      const all = new Region(region, size);
      all.fill({ accounts, states });
      this.#complete(all, epoch - 1);
      const numbers = Uint32Array.from({ length: size }, (_, i) => all.first + i);
      add.run(region, epoch, 0, bytesOf(numbers), blobOf(all.states));
      dueTimes = OVERDUE_TIMES;
    }
  }

  /**
   * Returns the states of range `number` of REGION_ACCOUNTS accounts, at the balance snapshot
   * number `epoch`, at which the unit has `count` accounts.
   */
  at(epoch: number, count: number, number: number): Uint32Array {
    const region = new Region(number, sizeOf(number, count));
    this.#complete(region, epoch);
    return region.states;
  }

  /**
   * Compacts the deltas of one range of accounts (`number`) for the snapshots (after, epoch] into
   * one row at `epoch`, and deletes some of the merged rows. Returns true if it must be called
   * again.
   */
  thin(number: number, after: number, epoch: number, count: number): boolean {
    const sql = `SELECT epoch, behind ${NEWEST_FIRST} LIMIT 2`;
    const rows = this.#database.prepare(sql).raw().all(number, epoch) as [number, number][];
    if (rows.length === 0 || rows[0]![0] <= after) return false;
    const [newest, behind] = rows[0]!;
    // A merged row that is not a full row is merged again in each step, with the same result.
    if (newest < epoch || (behind > 0 && (rows[1]?.[0] ?? 0) > after)) {
      const region = new Region(number, sizeOf(number, count));
      this.#collect(region, after, epoch);
      const { accounts, states } = region.filled();
      const stillBehind = region.missing === 0 ? 0 : behind;
      const add = this.#database.prepare(ADD);
      add.run(number, epoch, stillBehind, bytesOf(accounts), compressed(states));
    }
    return this.remove(number, after, epoch);
  }

  /**
   * Deletes up to a few MiB of the oldest stored states of one range of accounts (`number`),
   * strictly between 2 snapshot numbers. Returns true if there may be more.
   */
  remove(number: number, after: number, before: number): boolean {
    const which = 'FROM states WHERE region = ? AND epoch > ? AND epoch < ?';
    const sizes = this.#database.prepare(`SELECT epoch, length(states) ${which} ORDER BY epoch`);
    let [end, bytes] = [before, 0];
    for (const row of sizes.raw().iterate(number, after, before) as Iterable<[number, number]>) {
      bytes += Math.max(row[1], PAGE_BYTES);
      if (bytes <= REMOVED_BYTES_MAX) continue;
      end = row[0];
      break;
    }
    this.#database.prepare(`DELETE ${which}`).run(number, after, end);
    return end < before;
  }

  /**
   * Fills in the states of a range of accounts (region) from its stored deltas for the snapshots
   * (after, epoch], newest first.
   */
  #collect(region: Region, after: number, epoch: number): void {
    const sql = `SELECT accounts, states FROM states
      WHERE region = ? AND epoch > ? AND epoch <= ? ORDER BY epoch DESC`;
    const rows = this.#database.prepare(sql).raw().iterate(region.number, after, epoch);
    for (const row of rows as Iterable<[Buffer, Buffer]>) {
      const states =
        row[0].length % 4 === 0 ? decompressed(row[1], row[0].length * SEALED_ACCOUNT_WORDS) : null;
      if (states === null)
        throw this.#corruption(`has broken states from account ${region.first} on`);
      region.fill({ accounts: wordsOf(row[0]), states: wordsOf(states) });
      if (region.missing === 0) return;
    }
  }

  #complete(region: Region, epoch: number): void {
    const database = this.#database;
    const base = this.#base();
    base?.assertKeeps(epoch);
    const after = base?.seal.epoch ?? 0;
    if (this.#hasTable()) this.#collect(region, after, epoch);
    if (region.missing === 0) return;
    const range = { from: region.first, to: region.first + region.size, after, epoch };
    const ofBase = base?.states(region.first, region.size) ?? new Uint32Array(0);
    const single = database.prepare(SINGLE_STATES).pluck().all(range) as (Buffer | null)[];
    for (const [i, state] of single.entries()) {
      if (region.has(i)) continue;
      const bytes = state ?? bytesOf(slice(ofBase, SEALED_ACCOUNT_WORDS, i, 1));
      if (bytes.length !== SEALED_ACCOUNT_WORDS * 4)
        throw this.#corruption(`lacks account ${region.first + i}`);
      region.states.set(wordsOf(bytes), i * SEALED_ACCOUNT_WORDS);
    }
  }

  #corruption(text: string): AuditError {
    return new AuditError('audit_damaged', `${this.#database.name} ${text}`);
  }
}

/**
 * Assembles the account states of one region (range of account numbers) from deltas, newest first,
 * so the first state seen for each account wins.
 */
class Region {
  readonly number: number;
  readonly first: number;
  readonly size: number;
  readonly states: Uint32Array;
  readonly #filled: Uint8Array;
  missing: number;

  constructor(number: number, size: number) {
    this.number = number;
    this.first = number * REGION_ACCOUNTS;
    this.size = size;
    this.states = new Uint32Array(size * SEALED_ACCOUNT_WORDS);
    this.#filled = new Uint8Array(size);
    this.missing = size;
  }

  has(index: number): boolean {
    return this.#filled[index] === 1;
  }

  /**
   * Returns the account states that were found so far. Compacts them in place, after which this
   * object is unusable.
   */
  filled(): StateChunk {
    const accounts = new Uint32Array(this.size - this.missing);
    for (let index = 0, i = 0; i < accounts.length; index += 1) {
      if (!this.has(index)) continue;
      copyState(this.states, index * SEALED_ACCOUNT_WORDS, this.states, i * SEALED_ACCOUNT_WORDS);
      accounts[i] = this.first + index;
      i += 1;
    }
    return { accounts, states: this.states.subarray(0, accounts.length * SEALED_ACCOUNT_WORDS) };
  }

  fill({ accounts, states }: StateChunk): void {
    for (let i = 0; i < accounts.length; i += 1) {
      const index = accounts[i]! - this.first;
      if (this.#filled[index] !== 0) continue;
      copyState(states, i * SEALED_ACCOUNT_WORDS, this.states, index * SEALED_ACCOUNT_WORDS);
      this.#filled[index] = 1;
      this.missing -= 1;
    }
  }
}

/**
 * Compresses account states with Zstandard, unless that is no smaller. Balances and ids are mostly
 * zeros.
 */
function compressed(states: Uint32Array): Uint8Array {
  const params = { [constants.ZSTD_c_compressionLevel]: 1 };
  const frame = zstdCompressSync(bytesOf(states), { params, chunkSize: CHUNK_BYTES });
  return frame.length < states.byteLength ? frame : bytesOf(states);
}

/**
 * Decompresses a blob of account states if necessary. Returns null unless the result has exactly
 * `bytes` bytes.
 */
function decompressed(blob: Buffer, bytes: number): Buffer | null {
  if (blob.length === bytes) return blob;
  try {
    const states = zstdDecompressSync(blob, { maxOutputLength: bytes, chunkSize: CHUNK_BYTES });
    return states.length === bytes ? states : null;
  } catch {
    return null;
  }
}

function regionOf(account: number): number {
  return Math.floor(account / REGION_ACCOUNTS);
}

function sizeOf(region: number, count: number): number {
  return Math.min(count - region * REGION_ACCOUNTS, REGION_ACCOUNTS);
}

/**
 * Regroups changed account states so that each chunk has all changes of one range of account
 * numbers (region). A chunk is valid until the next is read.
 */
function* byRegion(changed: Iterable<StateChunk>): Generator<StateChunk> {
  let length = 0;
  const taken = (): StateChunk => ({
    accounts: ACCOUNTS.subarray(0, length),
    states: STATES.subarray(0, length * SEALED_ACCOUNT_WORDS),
  });
  for (const { accounts, states } of changed) {
    for (let from = 0, end = 0; from < accounts.length; from = end) {
      const region = regionOf(accounts[from]!);
      if (length > 0 && region !== regionOf(ACCOUNTS[0]!)) {
        yield taken();
        length = 0;
      }
      end = endOfRegion(accounts, from);
      ACCOUNTS.set(accounts.subarray(from, end), length);
      const some = slice(states, SEALED_ACCOUNT_WORDS, from, end - from);
      STATES.set(some, length * SEALED_ACCOUNT_WORDS);
      length += end - from;
    }
  }
  if (length > 0) yield taken();
}

function endOfRegion(accounts: Uint32Array, from: number): number {
  const next = (regionOf(accounts[from]!) + 1) * REGION_ACCOUNTS;
  let end = from;
  while (end < accounts.length && accounts[end]! < next) end += 1;
  return end;
}

/**
 * Scratch buffers for one range of account states. All units of a thread share them, which is safe
 * because a snapshot's states are stored synchronously.
 */
const ACCOUNTS = new Uint32Array(REGION_ACCOUNTS);
const STATES = new Uint32Array(REGION_ACCOUNTS * SEALED_ACCOUNT_WORDS);
