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
import { bytesOf } from '../../../ledger/audit/sum-node.ts';
import { rootAt, type TreeHead } from '../../../ledger/audit/tree.ts';
import { invariant } from '../../../ledger/invariant.ts';
import { wordsOf } from '../../../ledger/words.ts';
import { takeInWal } from '../../books/file/leftover-wal.ts';
import { type Pages, pagesOf } from '../../books/file/pages.ts';
import { EvenkeelError } from '../../core/error.ts';
import { archived, type Base } from './base.ts';
import { assertSound, isDamage, isSame } from './damage.ts';
import { EpochEntries } from './epochs-entries.ts';
import { ProvedTiles } from './proved-tiles.ts';
import { REGION_ACCOUNTS, STATES_TABLE, StateStore } from './state-store.ts';
import { keptUpTo, THINNED_TABLE, thin } from './thinning.ts';
import { TileStore } from './tile-store.ts';
import { TRIMMED_TABLE, trim } from './trimming.ts';

/** A file of an unknown version is made anew from the books. */
export const StoreVersion = {
  first: 1,
  /** The table `states` is added. */
  regions: 2,
  /** Most leaves are not stored (tile-store.ts), and states are compressed. */
  compact: 3,
  /** Old seals may lack their states (thinning.ts), and all behind a base may be gone (trimming.ts). */
  thinned: 4,
} as const;
export type StoreVersion = (typeof StoreVersion)[keyof typeof StoreVersion];
const VERSIONS: readonly number[] = Object.values(StoreVersion);
export const CHECKED_END = '-checked';
const FILE_ENDS = ['', '-wal', '-shm', CHECKED_END];
const CACHE_KIB = 2 * 1_024;
/**
 * The WAL is synced and copied into the file at 1 MiB. The log's syncs wait behind whatever the
 * kernel has yet to write, and it may write that of all units at once.
 */
const WAL_PAGES = 256;
/** A WAL that a large seal has made longer is cut back to this size. */
const WAL_BYTES_KEPT = 4 << 20;

/**
 * - log: the first key of the log, as C2SP's vkey. With another secret nothing in the file would be
 *   right.
 * - tile: hashes of 32 bytes, 256 in a full tile. Level 0 has the leaves, and hash n of level l + 1
 *   is the root of tile n of level l. From version 3 on, tiles of leaves are added only where a seal
 *   or its first checkpoint ends, so that the proofs of seals need no books. Keeping all leaves would
 *   take 32 bytes a row forever; the proof of one transfer rehashes its rows instead.
 * - mark: the place in the books where the records from leaf `leaf` on begin, noted now and then.
 * - state: the STATE_WORDS of an account at the seals from `epoch` on, up to its next row. Only
 *   version 1 writes them here (state-store.ts).
 * - seal: the fields of `SealState`, and the generation of the log's key at the seal.
 * - checkpoint: cosigned checkpoints. The newest ones stay, and the first one that covers each
 *   seal. No hash covers the signatures, so `timestamp` holds a checksum, which is negative. Older
 *   releases write a time there, and never read it.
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

/** A seal that has its states has `SealState.stateRoots` here, unless it is older than the table. */
const ROOTS_TABLE =
  'CREATE TABLE state_roots (epoch INTEGER PRIMARY KEY, hashes BLOB NOT NULL) STRICT';

export interface Mark {
  readonly leaf: number;
  readonly cursor: AuditCursor;
}

export interface StoredSeal {
  readonly epoch: number;
  /** The epoch of the seal before. This seal covers all epochs after that one. */
  readonly after: number;
  readonly leaf: number;
  readonly timestamp: bigint;
  readonly accounts: number;
  /** The place in the books behind the seal. */
  readonly cursor: AuditCursor;
  /** The generation of the log's key at the seal. */
  readonly generation: number;
  /** The record has AUDIT_RECORD_WORDS. */
  readonly record: Uint32Array;
  readonly content: Uint32Array;
}

export interface StoredCheckpoint {
  readonly size: number;
  readonly note: string;
}

/** Log 0 is the log of epochs, and each other log belongs to the unit with its number. */
export const EPOCHS_LOG = 0;

export function storeFile(dataDir: string, log: number): string {
  return join(dataDir, 'audit', log === EPOCHS_LOG ? 'epochs.sqlite' : `unit-${log}.sqlite`);
}

/**
 * Stores one audit log of a server. Everything in it follows from the books, except for
 * checkpoints, which other servers have too. A file that is lost or damaged can therefore be made
 * again.
 */
export class AuditStore {
  readonly tiles: TileStore;
  /** Gives the base of the books as it is now (`attachBooks`). */
  base: () => Base | null = () => null;
  /** Does what `sealOf` does. A reader with the books sets it to `provedSeal`. */
  provedSeal: (epoch: number) => StoredSeal | null = (epoch) => this.sealOf(epoch);
  /** The writer rebuilds a store once this says what is wrong with it. */
  damage: string | null = null;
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
    // Servers with many units keep hundreds of checkpoints a second, so these statements are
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
   * Makes the file if there is none, or one of an unknown version. `firstKey` is the log's first
   * verifier key. Throws `other_secret` if the file was made with another one.
   */
  static openToWrite(file: string, firstKey: string): AuditStore {
    mkdirSync(dirname(file), { recursive: true });
    takeInWal(file);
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
    // SQLite syncs only at checkpoints of the WAL.
    database.pragma('synchronous = NORMAL');
    database.pragma(`wal_autocheckpoint = ${WAL_PAGES}`);
    database.pragma(`journal_size_limit = ${WAL_BYTES_KEPT}`);
    return new AuditStore(database, firstKey);
  }

  /**
   * Opens the file for exports and proofs, even while a server writes it. Throws `other_secret`,
   * and `other_release` if the file has an unknown version.
   */
  static openToRead(
    file: string,
    firstKey: string,
    connect?: (file: string) => Database,
  ): AuditStore {
    const database = connect?.(file) ?? open(file, true);
    return closedOnError(database, () => {
      if (VERSIONS.includes(versionOf(database))) return new AuditStore(database, firstKey);
      const text = `${file} is of another release; a server of this one rebuilds it`;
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

  /** Runs work on behalf of others. Damage that it meets is noted, and is `unavailable` to them. */
  guarded<T>(work: () => T): T {
    try {
      return work();
    } catch (error) {
      if (!isDamage(error as Error)) throw error;
      this.damage ??= (error as Error).message;
      throw new EvenkeelError('unavailable', `${this.#database.name} is corrupt: ${this.damage}`);
    }
  }

  /** Gives the stored entry of an epoch. Throws `audit_damaged` unless it fits its leaf. */
  provedEntry(epoch: number): Uint8Array | null {
    const entry = this.entries.of(epoch);
    const fits = entry === null || isSame(leafHash(entry), this.tiles.read(0, epoch - 1, 1));
    assertSound(fits, `the entry of epoch ${epoch} does not fit its leaf`);
    return entry;
  }

  /** Throws `audit_damaged` unless the hashes have the root of a checkpoint after the base. */
  assertLeadsTo(checkpoint: StoredCheckpoint | null): void {
    if (checkpoint === null || checkpoint.size < this.firstMark().leaf) return;
    const { size, root } = signedHead(checkpoint);
    assertSound(isSame(rootAt(this.tiles, size), root), `checkpoint ${size} has another root`);
  }

  /** Only the log of epochs has these. */
  get entries(): EpochEntries {
    this.#entries ??= new EpochEntries(this.#database);
    return this.#entries;
  }

  get version(): number {
    return this.#version;
  }

  /**
   * Takes the file to this version unless it is that far, and rewrites no row. The server must be
   * unable to go back to a release without it, which would remove the file with all its checkpoints.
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

  /** Keeps either all or nothing of what `work` writes. */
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

  /** Gives `work` one state of the file for all its reads. */
  snapshot<T>(work: () => T): T {
    return this.#inTransaction.deferred(work) as T;
  }

  /**
   * Gives the root over the first `size` leaves. The last root is kept, because a checkpoint is
   * offered, signed and stored with the same one.
   */
  rootAt(size: number): Uint8Array {
    if (this.#newestRoot.size !== size) this.#newestRoot = { size, root: rootAt(this.tiles, size) };
    return this.#newestRoot.root;
  }

  addMark(leaf: number, { row, event }: AuditCursor): void {
    this.#addMark.run(leaf, row, event);
  }

  /** Gives the last mark at or before a leaf, or else the beginning of the books. */
  markBefore(leaf: number): Mark {
    const first = this.firstMark();
    if (leaf < first.leaf) throw archived(this.base()!.reach);
    const sql = 'SELECT leaf, row, event FROM mark WHERE leaf <= ? ORDER BY leaf DESC LIMIT 1';
    const found = this.#database.prepare(sql).safeIntegers().get(leaf) as
      | Record<'leaf' | 'row' | 'event', bigint>
      | undefined;
    if (found === undefined || found.leaf <= first.leaf) return first;
    assertSound(found.leaf <= leaf, 'the marks are out of order');
    return { leaf: Number(found.leaf), cursor: { row: found.row, event: Number(found.event) } };
  }

  /** The books begin after the seal of their base. */
  firstMark(): Mark {
    const seal = this.base()?.seal;
    return { leaf: (seal?.leaf ?? -1) + 1, cursor: seal?.cursor ?? { row: 0n, event: 0 } };
  }

  /** Gives the beginning of the books, and then the marks after a leaf in order, by default all. */
  marks(after = 0, limit = -1): Mark[] {
    const first = this.firstMark();
    const sql = 'SELECT leaf, row, event FROM mark WHERE leaf > ? ORDER BY leaf LIMIT ?';
    const from = Math.max(after, first.leaf);
    const rows = this.#database.prepare(sql).safeIntegers().raw().all(from, limit) as [
      bigint,
      bigint,
      bigint,
    ][];
    const marks = rows.map(([leaf, row, event], i) => {
      assertSound(leaf > (rows[i - 1]?.[0] ?? from), 'the marks are out of order');
      return { leaf: Number(leaf), cursor: { row, event: Number(event) } };
    });
    return [first, ...marks];
  }

  /** Gives a leaf not far before that of the row with this timestamp. */
  leafBefore(row: bigint): number {
    const sql = 'SELECT leaf FROM mark WHERE row < ? ORDER BY leaf DESC LIMIT 1';
    const leaf = (this.#database.prepare(sql).pluck().get(row) as number | undefined) ?? 0;
    const first = this.firstMark().leaf;
    if (leaf <= first) return first;
    const mark = this.markBefore(leaf);
    assertSound(mark.leaf === leaf && mark.cursor.row < row, 'the marks are out of order');
    return leaf;
  }

  /** Also writes the hashes that a log needs to continue from here. */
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

  /** Gives the unit's first seal at or after an epoch, which is the seal of that epoch. */
  sealOf(epoch: number): StoredSeal | null {
    const stored = this.#seal('WHERE epoch >= ? ORDER BY epoch LIMIT 1', epoch);
    if (stored !== null && stored.after < epoch) return stored;
    const base = this.base();
    return base !== null && epoch <= base.seal.epoch ? base.sealOf(epoch) : stored;
  }

  /**
   * For `from`, gives the last epoch that was sealed by this time, or 0. For `to`, gives the first
   * epoch that was sealed after it, or null. A transfer at the time of a seal is behind that seal.
   * A time whose seal is behind the base gives some epoch that is behind it too.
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
      assertSound(isAround, `the seals around epoch ${epoch} are out of order`);
      return side === 'from' ? epoch : next && epoch + 1;
    });
  }

  /** Gives the generation of the log's key at the newest seal. */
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

  /** Gives the state from which a log continues, or null if it must start from the beginning. */
  image(seal = this.newestSeal()): AuditImage | null {
    if (seal === null) return null;
    const { leaf, record, cursor, accounts, epoch } = seal;
    return { leaf, record, cursor, states: this.statesAt(epoch, accounts) };
  }

  /**
   * Yields the states of the accounts 0 to count - 1 at the seal of an epoch, some thousands at a
   * time. The seal must not be thinned, which `SealStates` takes care of.
   */
  *statesAt(epoch: number, count: number): Generator<Uint32Array> {
    for (let number = 0; number * REGION_ACCOUNTS < count; number += 1) {
      const states = this.regionAt(epoch, count, number);
      invariant(states !== null, 'the states of a thinned seal are read');
      yield states;
    }
  }

  /** Gives the states of one region at a seal with `count` accounts, or null if it is thinned. */
  regionAt(epoch: number, count: number, number: number): Uint32Array | null {
    return this.snapshot(() =>
      this.keptUpTo(epoch) === epoch ? this.#states.at(epoch, count, number) : null,
    );
  }

  /** Gives the newest epoch up to that of this seal whose states are stored. */
  keptUpTo(epoch: number): number {
    if (!this.#mayBeThinned()) return epoch;
    const kept = keptUpTo(this.#database, epoch);
    const base = this.base();
    base?.assertKeeps(epoch);
    return Math.max(kept, base?.seal.epoch ?? 0);
  }

  /** A power cut, or a copy from a slower replica, may have given the books an older base again. */
  #checkedBase(): Base | null {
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

  /** A server may upgrade the file while an export reads it. */
  #mayBeThinned(): boolean {
    return versionOf(this.#database) >= StoreVersion.thinned;
  }

  /**
   * Takes one step, of some milliseconds, of deleting what is behind the base or of thinning old
   * seals. Gives false if none is due.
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

  /**
   * The newest checkpoint covers this many leaves. The size is asked for often, so it is kept in
   * memory.
   */
  get checkpointSize(): number {
    return this.#checkpointSize;
  }

  newestCheckpoint(): StoredCheckpoint | null {
    return this.#checked(this.#newestCheckpoint.get(), 0);
  }

  /** Gives the first checkpoint that covers this many leaves. */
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
    assertSound(fits && size >= sizeMin, `checkpoint ${size} fails its checksum`);
    return { size, note };
  }

  #checksum(size: number, note: string): number {
    return -1 - crc32(`${this.#firstKey} ${size} ${note}`);
  }

  /**
   * Adds a newer checkpoint, and writes the hashes up to it. An older one is ignored.
   *
   * The one before it stays as well, for the newest checkpoint of the epochs binds logs of units
   * that may have none that is as far. Others stay only if a seal needs them.
   */
  addCheckpoint({ size, note }: StoredCheckpoint): void {
    if (this.#checkpointSize >= size) return;
    if (this.#hasSeal(this.#checkpointSize, size)) this.tiles.storeLeaf(size - 1);
    this.tiles.flush();
    this.tiles.forgetBefore(size - 1);
    const former = this.#sizeBefore(this.#checkpointSize);
    this.#insertCheckpoint.run(size, this.#checksum(size, note), note);
    this.#checkpointSize = size;
    if (!this.#hasSeal(this.#sizeBefore(former), former)) this.#removeCheckpoint.run(former);
  }

  /** Tells whether one of the leaves [from, to) is a seal. */
  #hasSeal(from: number, to: number): boolean {
    return ((this.#sealBefore.get(to) as number | undefined) ?? -1) >= from;
  }

  /** Gives the size of the last checkpoint that is smaller than this, or 0 if there is none. */
  #sizeBefore(size: number): number {
    return (this.#checkpointBefore.get(size) as number | null) ?? 0;
  }

  close(): void {
    this.#database.close();
  }

  get pages(): Pages {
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

/** Does what `removeStore` does for a thread that must not wait while a large file is freed. */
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

/** A verifier key has its own checksum, so a corrupt one is no key of the same log. */
export function isOfOtherSecret(stored: unknown, firstKey: string): boolean {
  try {
    return stored !== firstKey && firstKey.startsWith(`${parseVerifierKey(String(stored)).name}+`);
  } catch {
    return false;
  }
}

/** With another secret nothing in the file would be right. */
function assertKey(database: Database, firstKey: string): void {
  const stored = database.prepare('SELECT key FROM log').pluck().get();
  if (stored === firstKey) return;
  assertSound(isOfOtherSecret(stored, firstKey), `${database.name} lacks the key of its log`);
  const text = `${database.name} was made with another secret: put the former first line of audit.secretFile back, or remove the folder, which begins a new audit log`;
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

export function closedOnError<T>(file: { close(): unknown }, work: () => T): T {
  try {
    return work();
  } catch (error) {
    file.close();
    throw error;
  }
}
