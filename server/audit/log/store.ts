import { mkdirSync, rmSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { crc32 } from 'node:zlib';
import Sqlite, { type Database, type Statement, type Transaction } from 'better-sqlite3';
import { parseCheckpoint } from '../../../ledger/audit/checkpoint.ts';
import { AuditError } from '../../../ledger/audit/error.ts';
import { leafHash } from '../../../ledger/audit/hash.ts';
import { parseVerifierKey } from '../../../ledger/audit/key.ts';
import { parseNote } from '../../../ledger/audit/note.ts';
import type { AuditImage, SealState } from '../../../ledger/audit/seal-state.ts';
import type { AuditCursor } from '../../../ledger/audit/source.ts';
import { rootAt, type TreeHead } from '../../../ledger/audit/tree.ts';
import { invariant } from '../../../ledger/invariant.ts';
import { bytesOf, wordsOf } from '../../../ledger/words.ts';
import { closedOnError } from '../../books/file/closing.ts';
import { recoverWal } from '../../books/file/leftover-wal.ts';
import { type PageUsage, pagesOf } from '../../books/file/pages.ts';
import { EvenkeelError } from '../../core/error.ts';
import { type AuditBase, archived } from './base.ts';
import { assertIntact, isSame, isStoreCorrupt } from './corruption.ts';
import { EpochEntries } from './epochs-entries.ts';
import { ProvedTiles } from './proved-tiles.ts';
import type { StoredSeal } from './records.ts';
import { REGION_ACCOUNTS, STATES_TABLE, StateStore } from './state-store.ts';
import { keptUpTo, THINNED_TABLE, thin } from './thinning.ts';
import { TileStore } from './tile-store.ts';
import { TRIMMED_TABLE, trim } from './trimming.ts';

/**
 * Format versions of an audit log's SQLite file. A file of an unknown version is rebuilt from the
 * unit's database.
 */
export const StoreVersion = {
  first: 1,
  /** Adds the table `states`, which stores account states by ranges of accounts (regions). */
  regions: 2,
  /** Most leaf hashes are not stored, and account states are compressed. */
  compact: 3,
  /**
   * Old balance snapshots may have had their account states deleted (thinning), and all data about
   * archived records may be deleted (trimming).
   */
  thinned: 4,
} as const;
export type StoreVersion = (typeof StoreVersion)[keyof typeof StoreVersion];
const VERSIONS: readonly number[] = Object.values(StoreVersion);
export const CHECKED_END = '-checked';
const FILE_ENDS = ['', '-wal', '-shm', CHECKED_END];
const CACHE_KIB = 2 * 1_024;
/**
 * SQLite's WAL is checkpointed at 1 MiB. It is kept small because the Raft log's syncs wait behind
 * the kernel's pending writes, which may come from all units at once.
 */
const WAL_PAGES = 256;
/**
 * Size to which SQLite's WAL is truncated after a large transaction, such as a balance snapshot,
 * has grown it.
 */
const WAL_BYTES_KEPT = 4 << 20;

/**
 * The schema of an audit log's SQLite file, at version 1:
 * - log: the log's first public key, as a C2SP vkey. With another secret, nothing in the file would
 *   be valid.
 * - tile: 32-byte Merkle hashes, 256 per full tile. Level 0 has the leaves, and hash n of level l +
 *   1 is the root of tile n of level l. From version 3 on, a tile of leaves is stored only where a
 *   balance snapshot or its first checkpoint ends, so that snapshots can be proved from this file
 *   alone. All leaves would take 32 bytes per transfer forever, so a transfer's proof rehashes
 *   records instead.
 * - mark: a sparse index from a leaf to the position of its record in the unit's database.
 * - state: an account's state from the snapshot number `epoch` until its next row. Only version 1
 *   writes it.
 * - seal: the unit's balance snapshots, each with the generation of the log's key at that time.
 * - checkpoint: cosigned checkpoints: the newest ones, and the first that covers each snapshot. No
 *   hash covers the signatures, so `timestamp` holds a negative checksum. Older releases write a
 *   time there, and never read it.
 */
const TABLES = `
  CREATE TABLE log (key TEXT NOT NULL) STRICT;
  CREATE TABLE tile (
    level INTEGER NOT NULL,
    number INTEGER NOT NULL,
    hashes BLOB NOT NULL,
    PRIMARY KEY (level, number)
  ) STRICT;
  CREATE TABLE mark (
    leaf INTEGER PRIMARY KEY,
    row INTEGER NOT NULL,
    event INTEGER NOT NULL
  ) STRICT;
  CREATE TABLE state (
    account INTEGER NOT NULL,
    epoch INTEGER NOT NULL,
    state BLOB NOT NULL,
    PRIMARY KEY (account, epoch)
  ) STRICT, WITHOUT ROWID;
  CREATE TABLE seal (
    epoch INTEGER PRIMARY KEY,
    after INTEGER NOT NULL,
    leaf INTEGER NOT NULL,
    timestamp INTEGER NOT NULL,
    accounts INTEGER NOT NULL,
    row INTEGER NOT NULL,
    event INTEGER NOT NULL,
    generation INTEGER NOT NULL,
    record BLOB NOT NULL,
    content BLOB NOT NULL
  ) STRICT;
  CREATE TABLE checkpoint (
    size INTEGER PRIMARY KEY,
    timestamp INTEGER NOT NULL,
    note TEXT NOT NULL
  ) STRICT;
`;

/**
 * Subtree roots of the Merkle tree of account states, so that one account can be proved without
 * hashing all. There is a row for each balance snapshot (`epoch`) whose states are stored, except
 * those older than this table.
 */
const ROOTS_TABLE =
  'CREATE TABLE state_roots (epoch INTEGER PRIMARY KEY, hashes BLOB NOT NULL) STRICT';

/**
 * An entry of an audit log's sparse index: reading the unit's database after `cursor` returns the
 * records from the Merkle leaf `leaf` on.
 */
export interface ReadMark {
  readonly leaf: number;
  readonly cursor: AuditCursor;
}

export interface StoredCheckpoint {
  readonly size: number;
  readonly note: string;
}

/**
 * The log number of the cluster-wide audit log, which has one entry for each snapshot of all units
 * (epoch). Every other audit log has the number of its unit.
 */
export const EPOCHS_LOG = 0;

export function storeFile(dataDir: string, log: number): string {
  return join(dataDir, 'audit', log === EPOCHS_LOG ? 'epochs.sqlite' : `unit-${log}.sqlite`);
}

/**
 * The SQLite file of one audit log on a server: Merkle hashes, balance snapshots, account states
 * and signed checkpoints. Everything in it is derived from the units' databases, except for
 * checkpoints, which other servers have too. So a lost or corrupt file can be rebuilt.
 */
export class AuditStore {
  readonly tiles: TileStore;
  /**
   * Returns the summary (base) that the unit's database keeps in place of archived records, or null
   * if nothing is archived. Set by `attachBooks`.
   */
  base: () => AuditBase | null = () => null;
  /**
   * Returns the balance snapshot (seal) with this number, or null. It is unverified by default. A
   * reader that has opened the unit's database replaces this by a function that verifies it.
   */
  provedSeal: (epoch: number) => StoredSeal | null = (epoch) => this.sealOf(epoch);
  /**
   * Description of the corruption found in this store, or null. Once it is set, the writer rebuilds
   * the store.
   */
  corruption: string | null = null;
  readonly #firstKey: string;
  readonly #database: Database;
  readonly #inTransaction: Transaction<(work: () => unknown) => unknown>;
  readonly #states: StateStore;
  readonly #addMark: Statement;
  readonly #newestCheckpoint: Statement;
  readonly #checkpointBefore: Statement;
  readonly #sealBefore: Statement;
  readonly #insertCheckpoint: Statement;
  readonly #removeCheckpoint: Statement;
  #entries: EpochEntries | null = null;
  #version: number;
  #checkpointSize: number;
  #trimming: { readonly epoch: number; readonly steps: Generator<void> } | null = null;
  #newestRoot: TreeHead = { size: -1, root: new Uint8Array(0) };

  private constructor(database: Database, firstKey: string) {
    assertKey(database, firstKey);
    this.#firstKey = firstKey;
    this.#database = database;
    this.#inTransaction = database.transaction((work: () => unknown) => work());
    this.tiles = database.readonly ? this.#provedTiles() : new TileStore(database);
    this.#states = new StateStore(database, () => this.#checkedBase());
    this.#version = versionOf(database);
    this.tiles.storesAllLeaves = this.#version < StoreVersion.compact;
    this.#addMark = database.prepare('INSERT OR REPLACE INTO mark VALUES (?, ?, ?)');
    // Servers with many units store hundreds of checkpoints a second, so these statements are
    // prepared once.
    const newest = 'SELECT * FROM checkpoint ORDER BY size DESC LIMIT 1';
    this.#newestCheckpoint = database.prepare(newest);
    const before = 'SELECT max(size) FROM checkpoint WHERE size < ?';
    this.#checkpointBefore = database.prepare(before).pluck();
    const sealBefore = 'SELECT leaf FROM seal WHERE leaf < ? ORDER BY epoch DESC LIMIT 1';
    this.#sealBefore = database.prepare(sealBefore).pluck();
    this.#insertCheckpoint = database.prepare('INSERT INTO checkpoint VALUES (?, ?, ?)');
    this.#removeCheckpoint = database.prepare('DELETE FROM checkpoint WHERE size = ?');
    this.#checkpointSize = this.newestCheckpoint()?.size ?? 0;
  }

  /**
   * Opens the store for writing. Creates the file if it is missing, and replaces one of an unknown
   * version. `firstKey` is the log's first public key. Throws `other_secret` if the file was made
   * with another one.
   */
  static openToWrite(file: string, firstKey: string): AuditStore {
    mkdirSync(dirname(file), { recursive: true });
    recoverWal(file);
    const database = open(file, false);
    return closedOnError(database, () => AuditStore.#prepare(database, file, firstKey));
  }

  static #prepare(database: Database, file: string, firstKey: string): AuditStore {
    // An empty file needs no sync.
    database.pragma('synchronous = OFF');
    database.pragma('journal_mode = WAL');
    const version = versionOf(database);
    if (version !== 0 && !VERSIONS.includes(version)) {
      database.close();
      removeStore(file);
      return AuditStore.openToWrite(file, firstKey);
    }
    const create = database.transaction(() => {
      database.exec(TABLES);
      database.prepare('INSERT INTO log VALUES (?)').run(firstKey);
      database.pragma(`user_version = ${StoreVersion.first}`);
    });
    if (version === 0) create.immediate();
    // SQLite then syncs only at WAL checkpoints.
    database.pragma('synchronous = NORMAL');
    database.pragma(`wal_autocheckpoint = ${WAL_PAGES}`);
    database.pragma(`journal_size_limit = ${WAL_BYTES_KEPT}`);
    return new AuditStore(database, firstKey);
  }

  /**
   * Opens the store read-only for exports and proofs, even while a server writes it. Throws
   * `other_secret` if it was made with another key, and `other_release` if its version is unknown.
   */
  static openToRead(
    file: string,
    firstKey: string,
    connect?: (file: string) => Database,
  ): AuditStore {
    const database = connect?.(file) ?? open(file, true);
    return closedOnError(database, () => {
      if (VERSIONS.includes(versionOf(database))) return new AuditStore(database, firstKey);
      const text = `${file} was written by another release; a server of this release rebuilds it`;
      throw new EvenkeelError('other_release', `other_release: ${text}`);
    });
  }

  #provedTiles(): ProvedTiles {
    const tiles = new ProvedTiles(this.#database);
    tiles.signedOver = (size) => {
      const checkpoint = this.checkpointOver(Math.max(size, this.firstMark().leaf));
      return checkpoint && signedHead(checkpoint);
    };
    return tiles;
  }

  /**
   * Runs a request's `work`. If that finds the store corrupt, marks the store for a rebuild and
   * throws `unavailable`.
   */
  guarded<T>(work: () => T): T {
    try {
      return work();
    } catch (error) {
      if (!isStoreCorrupt(error as Error)) throw error;
      this.corruption ??= (error as Error).message;
      throw new EvenkeelError(
        'unavailable',
        `${this.#database.name} is corrupt: ${this.corruption}`,
      );
    }
  }

  /**
   * Returns the cluster-wide audit log's stored entry for the snapshot number `epoch`, or null.
   * Throws `audit_damaged` unless it matches its Merkle leaf hash.
   */
  provedEntry(epoch: number): Uint8Array | null {
    const entry = this.entries.of(epoch);
    const fits = entry === null || isSame(leafHash(entry), this.tiles.read(0, epoch - 1, 1));
    assertIntact(fits, `the entry of epoch ${epoch} does not fit its leaf`);
    return entry;
  }

  /**
   * Throws `audit_damaged` unless the stored hashes yield the checkpoint's root. Ignores null, and
   * checkpoints that end among archived records.
   */
  assertLeadsTo(checkpoint: StoredCheckpoint | null): void {
    if (checkpoint === null || checkpoint.size < this.firstMark().leaf) return;
    const { size, root } = signedHead(checkpoint);
    assertIntact(isSame(rootAt(this.tiles, size), root), `checkpoint ${size} has another root`);
  }

  /**
   * The table of log entries. Only the cluster-wide audit log has one, because a unit's log reads
   * its records from the unit's database.
   */
  get entries(): EpochEntries {
    this.#entries ??= new EpochEntries(this.#database);
    return this.#entries;
  }

  get version(): number {
    return this.#version;
  }

  /**
   * Upgrades the file to `version` if it is older, without rewriting any row. Call it only once a
   * downgrade is impossible: a release that does not know the version would delete the file with
   * all its checkpoints.
   */
  upgrade(version: StoreVersion): void {
    if (version <= this.#version) return;
    this.transaction(() => {
      if (this.#version < StoreVersion.regions) this.#database.exec(STATES_TABLE);
      if (version === StoreVersion.thinned)
        this.#database.exec(`${THINNED_TABLE};${ROOTS_TABLE};${TRIMMED_TABLE}`);
      this.#database.pragma(`user_version = ${version}`);
    });
    this.#version = version;
    this.tiles.storesAllLeaves = version < StoreVersion.compact;
  }

  /** Runs `work` in a write transaction, and resets the cached state if it is rolled back. */
  transaction<T>(work: () => T): T {
    try {
      return this.#inTransaction.immediate(work) as T;
    } catch (error) {
      this.tiles.rolledBack();
      this.#trimming = null;
      this.#checkpointSize = this.newestCheckpoint()?.size ?? 0;
      throw error;
    }
  }

  /** Runs `work` in a read transaction, so that all its reads see one state of the file. */
  snapshot<T>(work: () => T): T {
    return this.#inTransaction.deferred(work) as T;
  }

  /**
   * Returns the Merkle root over the first `size` leaves. The last result is cached, because a
   * checkpoint is offered, signed and stored with the same root.
   */
  rootAt(size: number): Uint8Array {
    if (this.#newestRoot.size !== size) this.#newestRoot = { size, root: rootAt(this.tiles, size) };
    return this.#newestRoot.root;
  }

  addMark(leaf: number, { row, event }: AuditCursor): void {
    this.#addMark.run(leaf, row, event);
  }

  /**
   * Returns the last entry (mark) at or before `leaf` in the sparse index from leaves to positions
   * in the unit's database, or else the position of the first unarchived record. Throws `archived`
   * if the leaf is archived.
   */
  markBefore(leaf: number): ReadMark {
    const first = this.firstMark();
    if (leaf < first.leaf) throw archived(this.base()!.reach);
    const sql = 'SELECT leaf, row, event FROM mark WHERE leaf <= ? ORDER BY leaf DESC LIMIT 1';
    const found = this.#database.prepare(sql).safeIntegers().get(leaf) as
      | Record<'leaf' | 'row' | 'event', bigint>
      | undefined;
    if (found === undefined || found.leaf <= first.leaf) return first;
    assertIntact(found.leaf <= leaf, 'the marks are out of order');
    return { leaf: Number(found.leaf), cursor: { row: found.row, event: Number(found.event) } };
  }

  /**
   * Returns the leaf index and database position of the first record that is not archived, which is
   * leaf 0 if nothing is.
   */
  firstMark(): ReadMark {
    const seal = this.base()?.seal;
    return { leaf: (seal?.leaf ?? -1) + 1, cursor: seal?.cursor ?? { row: 0n, event: 0 } };
  }

  /**
   * Returns the sparse index from leaves to positions in the unit's database, in order: the first
   * unarchived record, followed by up to `limit` entries (marks) after the leaf `after`. By
   * default, all of them.
   */
  marks(after = 0, limit = -1): ReadMark[] {
    const first = this.firstMark();
    const sql = 'SELECT leaf, row, event FROM mark WHERE leaf > ? ORDER BY leaf LIMIT ?';
    const from = Math.max(after, first.leaf);
    const rows = this.#database.prepare(sql).safeIntegers().raw().all(from, limit) as [
      bigint,
      bigint,
      bigint,
    ][];
    const marks = rows.map(([leaf, row, event], i) => {
      assertIntact(leaf > (rows[i - 1]?.[0] ?? from), 'the marks are out of order');
      return { leaf: Number(leaf), cursor: { row, event: Number(event) } };
    });
    return [first, ...marks];
  }

  /**
   * Returns a leaf of the audit log shortly before the transfer that was booked at the timestamp
   * `row`, from which to search for its record.
   */
  leafBefore(row: bigint): number {
    const sql = 'SELECT leaf FROM mark WHERE row < ? ORDER BY leaf DESC LIMIT 1';
    const leaf = (this.#database.prepare(sql).pluck().get(row) as number | undefined) ?? 0;
    const first = this.firstMark().leaf;
    if (leaf <= first) return first;
    const mark = this.markBefore(leaf);
    assertIntact(mark.leaf === leaf && mark.cursor.row < row, 'the marks are out of order');
    return leaf;
  }

  /**
   * Stores a balance snapshot (seal) with its changed account states, and the hashes that the audit
   * log needs to resume from it.
   */
  addSeal(seal: SealState, generation: number): void {
    const { epoch, after, leaf, timestamp, accountCount, record, content, cursor, changed } = seal;
    this.#states.add(epoch, accountCount, changed, this.#version >= StoreVersion.compact);
    if (this.#version >= StoreVersion.thinned)
      this.#database.prepare('REPLACE INTO state_roots VALUES (?, ?)').run(epoch, seal.stateRoots);
    this.tiles.storeLeaf(leaf);
    this.tiles.flush();
    const add = `INSERT OR REPLACE INTO seal VALUES (:epoch, :after, :leaf, :timestamp, :accountCount,
      :row, :event, :generation, :record, :content)`;
    this.#database.prepare(add).run({
      epoch,
      after,
      leaf,
      timestamp,
      accountCount,
      ...cursor,
      generation,
      record: bytesOf(record),
      content: bytesOf(content),
    });
  }

  newestSeal(): StoredSeal | null {
    const stored = this.#seal('ORDER BY epoch DESC LIMIT 1');
    const base = this.base();
    return base !== null && base.seal.epoch > (stored?.epoch ?? 0)
      ? base.sealOf(base.seal.epoch)
      : stored;
  }

  /**
   * Returns the unit's balance snapshot (seal) for the cluster-wide snapshot number `epoch`, or
   * null if there is none yet. A unit may skip numbers, so it is the first with that number or a
   * later one.
   */
  sealOf(epoch: number): StoredSeal | null {
    const stored = this.#seal('WHERE epoch >= ? ORDER BY epoch LIMIT 1', epoch);
    if (stored !== null && stored.after < epoch) return stored;
    const base = this.base();
    return base !== null && epoch <= base.seal.epoch ? base.sealOf(epoch) : stored;
  }

  /**
   * Maps a time to the number of a balance snapshot (epoch). For `from`, returns the last snapshot
   * taken by that time, or 0. For `to`, returns the first one after it, or null. A transfer at
   * exactly a snapshot's time follows that snapshot. A time in the archived period returns some
   * archived snapshot.
   */
  epochAround(timeNs: bigint, side: 'from' | 'to'): number | null {
    const base = this.base();
    if (base !== null && timeNs < base.seal.timestamp) {
      const { after } = base.seal;
      const isOfBase = side === 'to' && (after === 0 || base.sealOf(after).timestamp <= timeNs);
      return isOfBase ? after + 1 : after;
    }
    const sql = 'SELECT max(ifnull(max(epoch), 0), ?) FROM seal WHERE timestamp <= ?';
    const last = this.#database.prepare(sql).pluck();
    return this.snapshot(() => {
      const epoch = last.get(base?.seal.epoch ?? 0, timeNs) as number;
      const next = this.provedSeal(epoch + 1);
      const isAround =
        (epoch === 0 || this.provedSeal(epoch)!.timestamp <= timeNs) &&
        (next === null || next.timestamp > timeNs);
      assertIntact(isAround, `the seals around epoch ${epoch} are out of order`);
      return side === 'from' ? epoch : next && epoch + 1;
    });
  }

  /**
   * The generation of the log's signing key at the newest balance snapshot, or 0 if there is no
   * snapshot.
   */
  get generation(): number {
    const seal = this.newestSeal();
    return seal === null ? 0 : this.provedSeal(seal.epoch)!.generation;
  }

  #seal(which: string, ...values: number[]): StoredSeal | null {
    const found = this.#database
      .prepare(`SELECT * FROM seal ${which}`)
      .safeIntegers()
      .get(...values) as SealRow | undefined;
    if (found === undefined) return null;
    return {
      epoch: Number(found.epoch),
      after: Number(found.after),
      leaf: Number(found.leaf),
      timestamp: found.timestamp,
      accounts: Number(found.accounts),
      cursor: { row: found.row, event: Number(found.event) },
      generation: Number(found.generation),
      record: wordsOf(found.record),
      content: wordsOf(found.content),
    };
  }

  /**
   * Returns the state from which the audit log resumes at the balance snapshot `seal`, by default
   * the newest. Null means that it starts from the beginning.
   */
  image(seal = this.newestSeal()): AuditImage | null {
    if (seal === null) return null;
    const { leaf, record, cursor, accounts, epoch } = seal;
    return { leaf, record, cursor, states: this.statesAt(epoch, accounts) };
  }

  /**
   * Yields the states of accounts 0 to `count - 1` at the balance snapshot number `epoch`, a few
   * thousand at a time. They must still be stored: `SealStates` also recomputes those of old
   * snapshots, which are deleted to save space.
   */
  *statesAt(epoch: number, count: number): Generator<Uint32Array> {
    for (let number = 0; number * REGION_ACCOUNTS < count; number += 1) {
      const states = this.regionAt(epoch, count, number);
      invariant(states !== null, 'the states of a thinned seal are read');
      yield states;
    }
  }

  /**
   * Returns the states of one range of accounts (region `number`) at the balance snapshot `epoch`,
   * which has `count` accounts. Null if they were deleted to save space.
   */
  regionAt(epoch: number, count: number, number: number): Uint32Array | null {
    return this.snapshot(() =>
      this.keptUpTo(epoch) === epoch ? this.#states.at(epoch, count, number) : null,
    );
  }

  /**
   * Returns the number of the newest balance snapshot, at or before `epoch`, whose account states
   * have not been deleted to save space.
   */
  keptUpTo(epoch: number): number {
    if (!this.#mayBeThinned()) return epoch;
    const kept = keptUpTo(this.#database, epoch);
    const base = this.base();
    base?.assertKeeps(epoch);
    return Math.max(kept, base?.seal.epoch ?? 0);
  }

  /**
   * Returns the summary (base) that replaces the unit's archived records, or null. Throws
   * `audit_damaged` if this file has deleted data beyond it, which happens when a power cut, or a
   * snapshot from a slower replica, takes the unit's database back to before an archiving.
   */
  #checkedBase(): AuditBase | null {
    if (!this.#mayBeThinned()) return this.base();
    const trimmed = this.#database.prepare('SELECT epoch FROM trimmed').pluck().get() as number;
    const base = this.base();
    if (trimmed <= (base?.seal.epoch ?? 0)) return base;
    throw new AuditError('audit_damaged', `${this.#database.name} begins after the books' base`);
  }

  stateRoots(epoch: number): Uint8Array | null {
    if (!this.#mayBeThinned()) return null;
    const roots = this.#database.prepare('SELECT hashes FROM state_roots WHERE epoch = ?').pluck();
    return (roots.get(epoch) as Buffer | undefined) ?? null;
  }

  /**
   * Whether the file's version allows deleted account states. Not cached, because a server may
   * upgrade the file while an export reads it.
   */
  #mayBeThinned(): boolean {
    return versionOf(this.#database) >= StoreVersion.thinned;
  }

  /**
   * Does one step, of a few milliseconds, of deleting data about archived records, or the account
   * states of old balance snapshots. Returns false if there is nothing to do.
   */
  shrink(): boolean {
    if (!this.#mayBeThinned()) return false;
    const seal = this.#checkedBase()?.seal;
    if (seal !== undefined && seal.epoch !== this.#trimming?.epoch)
      this.#trimming = { epoch: seal.epoch, steps: trim(this.#database, this.#states, seal) };
    return this.transaction(
      () =>
        this.#trimming?.steps.next().done === false ||
        thin(this.#database, this.#states, seal?.epoch ?? 0),
    );
  }

  /** Number of leaves that the newest checkpoint covers, or 0. Cached, because it is read often. */
  get checkpointSize(): number {
    return this.#checkpointSize;
  }

  newestCheckpoint(): StoredCheckpoint | null {
    return this.#checked(this.#newestCheckpoint.get(), 0);
  }

  /** Returns the smallest checkpoint that covers at least `size` leaves, or null. */
  checkpointOver(size: number): StoredCheckpoint | null {
    const sql = 'SELECT * FROM checkpoint WHERE size >= ? ORDER BY size LIMIT 1';
    return this.#checked(this.#database.prepare(sql).get(size), size);
  }

  #checked(row: unknown, sizeMin: number): StoredCheckpoint | null {
    if (row === undefined) return null;
    const { size, note, timestamp } = row as StoredCheckpoint & { readonly timestamp: number };
    const fits =
      timestamp > 0
        ? signedHead({ size, note }).size === size
        : timestamp === this.#checksum(size, note);
    assertIntact(fits && size >= sizeMin, `checkpoint ${size} fails its checksum`);
    return { size, note };
  }

  #checksum(size: number, note: string): number {
    return -1 - crc32(`${this.#firstKey} ${size} ${note}`);
  }

  /**
   * Stores a checkpoint with the hashes up to it, unless it is not newer than the newest. The
   * previous checkpoint is kept too, because the newest cluster-wide checkpoint can't be exported
   * until the units' checkpoints have caught up with it. An older one is kept only if it is the
   * first to cover a balance snapshot.
   */
  addCheckpoint({ size, note }: StoredCheckpoint): void {
    if (this.#checkpointSize >= size) return;
    if (this.#hasSeal(this.#checkpointSize, size)) this.tiles.storeLeaf(size - 1);
    this.tiles.flush();
    this.tiles.forgetBefore(size - 1);
    const previous = this.#sizeBefore(this.#checkpointSize);
    this.#insertCheckpoint.run(size, this.#checksum(size, note), note);
    this.#checkpointSize = size;
    if (!this.#hasSeal(this.#sizeBefore(previous), previous)) this.#removeCheckpoint.run(previous);
  }

  /**
   * Whether one of the audit log's leaves [from, to) is the record of a balance snapshot (seal).
   */
  #hasSeal(from: number, to: number): boolean {
    return ((this.#sealBefore.get(to) as number | undefined) ?? -1) >= from;
  }

  /** Returns the size of the largest checkpoint below `size`, or 0 if there is none. */
  #sizeBefore(size: number): number {
    return (this.#checkpointBefore.get(size) as number | null) ?? 0;
  }

  close(): void {
    this.#database.close();
  }

  get pages(): PageUsage {
    return pagesOf(this.#database);
  }
}

type SealNumber = Exclude<keyof StoredSeal, 'cursor' | 'record' | 'content'> | 'row' | 'event';
interface SealRow extends Record<SealNumber, bigint> {
  readonly record: Buffer;
  readonly content: Buffer;
}

export function removeStore(file: string): void {
  for (const end of FILE_ENDS) rmSync(`${file}${end}`, { force: true });
}

/**
 * Deletes an audit log's files asynchronously, for a thread that must not block while a large file
 * is freed.
 */
export async function removeStoreInBackground(file: string): Promise<void> {
  for (const end of FILE_ENDS) await rm(`${file}${end}`, { force: true });
}

function signedHead({ size, note }: StoredCheckpoint): TreeHead {
  try {
    return parseCheckpoint(parseNote(note).text);
  } catch (error) {
    throw new AuditError('audit_damaged', `checkpoint ${size}: ${(error as Error).message}`);
  }
}

/**
 * Whether `stored`, the public key in an audit log's file, is a valid key of the same log that
 * differs from the expected `firstKey`. The file was then made with another secret. A corrupt key
 * fails its own checksum, and returns false.
 */
export function isOfOtherSecret(stored: unknown, firstKey: string): boolean {
  try {
    return stored !== firstKey && firstKey.startsWith(`${parseVerifierKey(String(stored)).name}+`);
  } catch {
    return false;
  }
}

/**
 * Throws `other_secret` if the store was made with another secret, and `audit_damaged` if its key
 * is corrupt.
 */
function assertKey(database: Database, firstKey: string): void {
  const stored = database.prepare('SELECT key FROM log').pluck().get();
  if (stored === firstKey) return;
  assertIntact(isOfOtherSecret(stored, firstKey), `${database.name} lacks the key of its log`);
  const text = `${database.name} was made with another secret: replace the file that audit.secretFile names with another server's copy, and restart this server`;
  throw new EvenkeelError('other_secret', `other_secret: ${text}`);
}

function versionOf(database: Database): number {
  return database.pragma('user_version', { simple: true }) as number;
}

function open(file: string, readonly: boolean): Database {
  const database = new Sqlite(file, { readonly });
  closedOnError(database, () => database.pragma(`cache_size = -${CACHE_KIB}`));
  return database;
}
