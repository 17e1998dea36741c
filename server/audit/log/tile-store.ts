import type { Database, Statement } from 'better-sqlite3';
import { AuditError } from '../../../ledger/audit/error.ts';
import { type HashStore, TILE_HASHES } from '../../../ledger/audit/hash-store.ts';
import { HASH_BYTES } from '../../../ledger/audit-layout.ts';

const TILE_BYTES = TILE_HASHES * HASH_BYTES;
/**
 * Maximum number of unstored tiles (256 leaf hashes each) that are cached until a checkpoint covers
 * them. They take 4 MiB.
 */
export const RECENT_TILES_MAX = 512;

/** The most recently used tile (up to 256 hashes) of one level of the Merkle tree. */
interface OpenTile {
  number: number;
  readonly bytes: Uint8Array;
  /** Number of bytes of `bytes` that are filled. */
  length: number;
  isDirty: boolean;
  /** Whether the tile is to be written to the file, and not only cached. */
  isStored: boolean;
  /**
   * The file has no tile of this level with this number or a higher one, so no lookup is needed for
   * them.
   */
  absentFrom: number;
}

/**
 * Stores a Merkle tree's hashes in the table `tile`, with a write-back cache of one tile (256
 * hashes) per level.
 * Leaves are nearly all of the hashes, and can be recomputed from the unit's database. So unless
 * `storesAllLeaves` is set, a tile of leaves is written only on request. The others are cached
 * until a checkpoint covers them, and rehashed if a proof needs them later.
 */
export class TileStore implements HashStore {
  storesAllLeaves = true;
  /**
   * Recomputes the hashes of the leaves [from, to) from the records in the unit's database. If it
   * is null, a missing leaf means corruption.
   */
  hashLeaves: ((from: number, to: number) => Uint8Array) | null = null;
  /**
   * Returns a tile of Merkle hashes that the unit's database keeps in place of archived records, or
   * null. It may be more complete than this file's.
   */
  baseTile: (level: number, number: number) => Uint8Array | null = () => null;
  /** Cache of recent tiles of leaves that are not written to the file, by tile number. */
  readonly #recent = new Map<number, Uint8Array>();
  /** The cached tile of each level, or undefined until the level is first used. */
  readonly #levels: (OpenTile | undefined)[] = [];
  readonly #database: Database;
  readonly #get: Statement;
  readonly #put: Statement | null;

  constructor(database: Database) {
    this.#database = database;
    this.#get = database.prepare('SELECT hashes FROM tile WHERE level = ? AND number = ?').pluck();
    const put = 'INSERT OR REPLACE INTO tile VALUES (?, ?, ?)';
    this.#put = database.readonly ? null : database.prepare(put);
  }

  write(level: number, index: number, hashes: Uint8Array): void {
    let at = index * HASH_BYTES;
    for (let done = 0; done < hashes.length;) {
      const tile = this.#open(level, Math.floor(at / TILE_BYTES));
      const from = at % TILE_BYTES;
      this.#extend(level, tile, from);
      const length = Math.min(TILE_BYTES - from, hashes.length - done);
      tile.bytes.set(hashes.subarray(done, done + length), from);
      tile.length = Math.max(tile.length, from + length);
      tile.isDirty = true;
      done += length;
      at += length;
    }
  }

  read(level: number, index: number, count: number): Uint8Array {
    const tile = this.#open(level, Math.floor(index / TILE_HASHES));
    const from = (index % TILE_HASHES) * HASH_BYTES;
    const to = from + count * HASH_BYTES;
    this.#extend(level, tile, to);
    return tile.bytes.subarray(from, to);
  }

  /**
   * Marks the tile (256 leaf hashes) with this leaf to be written at the next flush, and kept up to
   * date from then on. Other tiles of leaves may be only cached.
   */
  storeLeaf(index: number): void {
    const tile = this.#open(0, Math.floor(index / TILE_HASHES));
    tile.isDirty ||= !tile.isStored;
    tile.isStored = true;
  }

  /** Drops the cached tiles of leaves that end before this leaf. */
  forgetBefore(index: number): void {
    for (const number of this.#recent.keys())
      if ((number + 1) * TILE_HASHES <= index) this.#recent.delete(number);
  }

  /** Whether the file has the tile that contains this leaf. */
  hasLeaf(index: number): boolean {
    return this.#get.get(0, Math.floor(index / TILE_HASHES)) !== undefined;
  }

  /** Returns the number of leaves. Valid only for a file that stores all of them. */
  leaves(): number {
    const [last] = this.#database
      .prepare(
        'SELECT number, length(hashes) AS bytes FROM tile WHERE level = 0 ORDER BY number DESC LIMIT 1',
      )
      .all() as { readonly number: number; readonly bytes: number }[];
    return last === undefined ? 0 : last.number * TILE_HASHES + last.bytes / HASH_BYTES;
  }

  /**
   * Writes the dirty cached tile of each level. Earlier tiles were written when they left the
   * cache.
   */
  flush(): void {
    for (const [level, tile] of this.#levels.entries()) {
      if (tile !== undefined) this.#keep(level, tile);
    }
  }

  /** Marks all cached tiles as dirty after a rollback, which has discarded their writes. */
  rolledBack(): void {
    for (const tile of this.#levels) if (tile !== undefined) tile.isDirty = tile.length > 0;
  }

  #open(level: number, number: number): OpenTile {
    const tile = this.#levels[level];
    // A reader reloads the tile, because the writer may have extended it.
    if (tile?.number === number && this.#put !== null) return tile;
    if (tile !== undefined) this.#keep(level, tile);
    const opened = tile ?? newTile(this.#absentFrom(level));
    this.#levels[level] = opened;
    const stored =
      number < opened.absentFrom ? (this.#get.get(level, number) as Buffer | undefined) : undefined;
    const recent = level === 0 ? this.#recent.get(number) : undefined;
    const found = (recent?.length ?? 0) > (stored?.length ?? 0) ? recent : stored;
    if (found !== undefined) opened.bytes.set(found);
    opened.length = found?.length ?? 0;
    opened.number = number;
    opened.isStored =
      this.#put !== null && (level > 0 || this.storesAllLeaves || stored !== undefined);
    return opened;
  }

  /**
   * Ensures that the tile has `length` bytes of hashes, taking missing ones from those kept for
   * archived records, or by rehashing records. Throws `audit_damaged` if it can't.
   */
  #extend(level: number, tile: OpenTile, length: number): void {
    if (length <= tile.length) return;
    const ofBase = this.baseTile(level, tile.number);
    if (ofBase !== null && ofBase.length > tile.length) {
      tile.bytes.set(ofBase);
      tile.length = ofBase.length;
      if (length <= tile.length) return;
    }
    const indexAt = (byte: number): number => tile.number * TILE_HASHES + byte / HASH_BYTES;
    if (level > 0 || this.hashLeaves === null) throw gap(level, indexAt(length));
    tile.bytes.set(this.hashLeaves(indexAt(tile.length), indexAt(length)), tile.length);
    tile.length = length;
    tile.isDirty = true;
  }

  /**
   * Returns the first tile number of a level that is not in the file. Infinity for a reader,
   * because only the writer knows where a level ends.
   */
  #absentFrom(level: number): number {
    if (this.#put === null) return Number.POSITIVE_INFINITY;
    const sql = 'SELECT ifnull(max(number) + 1, 0) FROM tile WHERE level = ?';
    return this.#database.prepare(sql).pluck().get(level) as number;
  }

  #keep(level: number, tile: OpenTile): void {
    if (!tile.isDirty) return;
    if (tile.isStored) {
      this.#put!.run(level, tile.number, tile.bytes.subarray(0, tile.length));
      tile.absentFrom = Math.max(tile.absentFrom, tile.number + 1);
    } else {
      this.#recent.set(tile.number, tile.bytes.slice(0, tile.length));
      if (this.#recent.size > RECENT_TILES_MAX)
        this.#recent.delete(this.#recent.keys().next().value!);
    }
    tile.isDirty = false;
  }
}

function gap(level: number, index: number): AuditError {
  return new AuditError('audit_damaged', `hashes of level ${level} are missing before ${index}`);
}

function newTile(absentFrom: number): OpenTile {
  const bytes = new Uint8Array(TILE_BYTES);
  return { number: -1, bytes, length: 0, isDirty: false, isStored: false, absentFrom };
}
