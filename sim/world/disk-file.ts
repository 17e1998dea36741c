import { BLOCK_BYTES } from '../../server/core/log/format.ts';
import { SparseBytes } from './sparse-bytes.ts';

export const SECTOR_BYTES = 512;

/**
 * The random decisions that a simulated crash makes.
 *
 * After a power cut:
 * - `name`: whether a new file exists; `removal`: whether a file that was being removed is gone;
 * - `size`: how long the file is; `sector`: which version of a sector survives;
 * - `torn`, `tornHow`, `tornAt`: whether that sector is partly written, how, and from which byte.
 *
 * After a process dies: whether a queued operation had `begun`, was `done`, or which `part` of it.
 */
export type CrashChoice =
  | 'name'
  | 'removal'
  | 'size'
  | 'sector'
  | 'torn'
  | 'tornHow'
  | 'tornAt'
  | 'begun'
  | 'done'
  | 'part';

/**
 * Makes one random decision of a simulated crash, as a number from 0 to `options - 1`. 0 means the
 * durable state (or not torn), and the last option what the process had written.
 */
export type CrashChooser = (options: number, what: CrashChoice) => number;

/**
 * An undo record: the state before a write that no sync has covered. `write` is its sequence
 * number.
 */
interface Undo<T> {
  readonly write: number;
  readonly was: T;
}

/** An undo record of the sectors that an unsynced write touched. */
interface UndoRange extends Undo<Uint8Array> {
  readonly firstSector: number;
  readonly endSector: number;
  /**
   * The earlier content, from `firstSector` on. If it is shorter than the range, zeros followed.
   */
  readonly was: Uint8Array;
}

const OLDER_PAGES_MAX = 4;
const ZEROS = new Uint8Array(SECTOR_BYTES);

/**
 * The sequence number of a write whose sync has failed. As on Linux, its pages then count as clean,
 * so no later sync makes them durable.
 */
const SYNC_FAILED = Number.POSITIVE_INFINITY;

/**
 * A simulated file: the bytes that a process sees, and an undo log of the unsynced writes, from
 * which a power cut picks what survives.
 */
export class SimFile {
  readonly #bytes: SparseBytes;
  #size = 0;
  #nameDurable = false;
  /**
   * Whether the process ended while it was removing the file, so that a power cut may or may not
   * leave it.
   */
  maybeRemoved = false;
  /**
   * Undo records of the unsynced writes, oldest first. A sector in none of them is durable. Records
   * left by a failed sync cover one sector each.
   */
  #ranges: readonly UndoRange[] = [];
  #sizes: readonly Undo<number>[] = [];
  /** Sectors whose reads fail until they are rewritten. */
  readonly #unreadable = new Set<number>();
  /** Sectors whose content differs from what was last written to them. */
  readonly #damaged = new Set<number>();
  /** Sequence number of the last write that a lying sync reported as durable, or 0. */
  #liedAbout = 0;
  /**
   * The contents that recent writes replaced, by the write's offset. They are used to inject stale
   * pages.
   */
  readonly #older = new Map<number, readonly Uint8Array[]>();

  constructor(from?: SimFile) {
    this.#bytes = from === undefined ? new SparseBytes() : from.#bytes.fork();
    if (from === undefined) return;
    this.#size = from.#size;
    this.#nameDurable = from.#nameDurable;
    this.maybeRemoved = from.maybeRemoved;
    this.#sizes = from.#sizes;
    this.#ranges = from.#ranges;
    for (const sector of from.#unreadable) this.#unreadable.add(sector);
    for (const sector of from.#damaged) this.#damaged.add(sector);
    this.#older = new Map(from.#older);
    this.#liedAbout = from.#liedAbout;
  }

  get size(): number {
    return this.#size;
  }

  /**
   * Returns the bytes in the range, up to the end of the file, or null if a sector is unreadable.
   */
  read(offset: number, length: number): Uint8Array | null {
    const from = Math.min(offset, this.#size);
    const to = Math.min(offset + length, this.#size);
    for (const sector of this.#unreadable) {
      if (sector * SECTOR_BYTES < to && (sector + 1) * SECTOR_BYTES > from) return null;
    }
    return this.#bytes.read(from, to);
  }

  /**
   * Writes the first `bytes` bytes of `chunks` at `offset`, not yet durably. `write` is the write's
   * sequence number.
   */
  write(write: number, offset: number, chunks: readonly Uint8Array[], bytes: number): void {
    const sizeBefore = this.#size;
    this.extend(write, offset + bytes);
    this.#saveUndo(write, offset, bytes, sizeBefore);
    const end = offset + bytes;
    let at = offset;
    for (const chunk of chunks) {
      if (at >= end) break;
      this.#bytes.write(at, at + chunk.length <= end ? chunk : chunk.subarray(0, end - at));
      at += chunk.length;
    }
  }

  /** Grows the file to `size` with zeros, as part of the write with the sequence number `write`. */
  extend(write: number, size: number): void {
    if (size <= this.#size) return;
    this.#sizes = [...this.#sizes, { write, was: this.#size }];
    this.#size = size;
  }

  /**
   * Adds the undo record for a write. Most writes are synced before it is needed, so it is one
   * cheap copy of only the sectors that had content.
   */
  #saveUndo(write: number, offset: number, bytes: number, sizeBefore: number): void {
    if (bytes === 0) return;
    const firstSector = Math.floor(offset / SECTOR_BYTES);
    const endSector = Math.ceil((offset + bytes) / SECTOR_BYTES);
    const writtenTo = Math.min(sizeBefore, this.#bytes.end);
    const known = Math.max(firstSector, Math.min(endSector, Math.ceil(writtenTo / SECTOR_BYTES)));
    const was = this.#bytes.read(firstSector * SECTOR_BYTES, known * SECTOR_BYTES);
    this.#ranges = [...this.#ranges, { write, firstSector, endSector, was }];
    if (was.length > 0 && !equal(was.subarray(0, SECTOR_BYTES), ZEROS))
      this.#older.set(offset, [...this.olderPages(offset), was].slice(-OLDER_PAGES_MAX));
    if (this.#unreadable.size + this.#damaged.size === 0) return;
    for (let sector = firstSector; sector < endSector; sector++) {
      this.#unreadable.delete(sector);
      const isWhole =
        offset <= sector * SECTOR_BYTES && (sector + 1) * SECTOR_BYTES <= offset + bytes;
      if (isWhole) this.#damaged.delete(sector);
    }
  }

  /**
   * Marks the sectors in a range as corrupt, so that reads of them are counted. It changes no
   * bytes.
   */
  damage(offset: number, bytes: number): void {
    const end = offset + bytes;
    for (let sector = Math.floor(offset / SECTOR_BYTES); sector * SECTOR_BYTES < end; sector++) {
      this.#damaged.add(sector);
    }
  }

  /** Returns the number of corrupt sectors in a range. */
  damagedIn(offset: number, length: number): number {
    if (this.#damaged.size === 0) return 0;
    let count = 0;
    for (const sector of this.#damaged) {
      const at = sector * SECTOR_BYTES;
      if (at < offset + length && at + SECTOR_BYTES > offset) count += 1;
    }
    return count;
  }

  /**
   * Records a sync that reported success for the writes up to number `covers`, but made nothing
   * durable.
   */
  lie(covers: number): void {
    this.#liedAbout = Math.max(this.#liedAbout, covers);
  }

  /** Whether a power cut could lose writes that a sync has reported as durable. */
  get isLiedAbout(): boolean {
    const isLost = ({ write }: { write: number }) => write <= this.#liedAbout;
    return this.#sizes.some(isLost) || this.#ranges.some(isLost);
  }

  /**
   * Makes the writes up to number `covers` durable. A sector left unsynced by a failed sync becomes
   * durable only if one of those writes has rewritten it.
   */
  sync(covers: number): void {
    const ranges = this.#ranges;
    this.#ranges = ranges.filter(({ write, firstSector }, i) => {
      if (write <= covers) return false;
      if (write !== SYNC_FAILED) return true;
      const later = ranges.slice(i + 1);
      return !later.some((range) => range.write <= covers && contains(range, firstSector));
    });
    this.#sizes = this.#sizes.slice(this.#sizes.findLastIndex(({ write }) => write <= covers) + 1);
    this.#nameDurable = true;
  }

  /**
   * Fails a sync of the writes up to number `covers`: no later sync makes their data durable. The
   * file's size and name are only delayed, because the next sync covers them.
   */
  failSync(covers: number): void {
    this.#ranges = this.#ranges.flatMap((range) =>
      range.write <= covers ? failedRanges(range) : [range],
    );
  }

  flipBit(offset: number, bit: number): void {
    const sector = Math.floor(offset / SECTOR_BYTES);
    this.#damaged.add(sector);
    const flip = (bytes: Uint8Array, at: number): Uint8Array => {
      bytes[at] = bytes[at]! ^ (1 << bit);
      return bytes;
    };
    this.#bytes.write(offset, flip(this.#bytes.read(offset, offset + 1), 0));
    this.#ranges = this.#ranges.map((range) => {
      if (!contains(range, sector)) return range;
      const was = new Uint8Array((range.endSector - range.firstSector) * SECTOR_BYTES);
      was.set(range.was);
      return { ...range, was: flip(was, offset - range.firstSector * SECTOR_BYTES) };
    });
  }

  /**
   * Returns up to 4 earlier contents at `offset`, for injecting a stale page. Returns zeros if
   * there are none.
   */
  olderPages(offset: number): readonly Uint8Array[] {
    return this.#older.get(offset) ?? [ZEROS];
  }

  /**
   * Corrupts a page by overwriting it with `bytes`, padded with zeros. A power cut may undo this in
   * sectors that have unsynced writes.
   */
  replacePage(offset: number, bytes: Uint8Array): void {
    const page = new Uint8Array(Math.min(BLOCK_BYTES, this.#size - offset));
    page.set(bytes.subarray(0, page.length));
    this.#bytes.write(offset, page);
    this.damage(offset, page.length);
  }

  truncate(size: number): void {
    this.damage(size, this.#size - size);
    this.#bytes.truncate(size);
    this.#size = size;
    this.#sizes = this.#sizes.filter(({ was }) => was < size);
    this.#ranges = this.#ranges.filter(({ firstSector }) => firstSector * SECTOR_BYTES < size);
  }

  makeUnreadable(offset: number): void {
    this.#damaged.add(Math.floor(offset / SECTOR_BYTES));
    this.#unreadable.add(Math.floor(offset / SECTOR_BYTES));
  }

  /**
   * Returns the number of distinct states in which a power cut could leave this file, ignoring torn
   * sectors. A missing file counts as one state.
   */
  outcomes(): number {
    let count = this.#nameDurable && !this.maybeRemoved ? 0 : 1;
    const sectors = this.#dirtySectors().map((sector) => ({
      from: sector * SECTOR_BYTES,
      versions: this.#versions(sector).length,
    }));
    for (const size of this.#sizeVersions()) {
      let product = 1;
      for (const { from, versions } of sectors) if (from < size) product *= versions;
      count += product;
    }
    return count;
  }

  /**
   * Applies a power cut, in which `choose` decides what survives. Returns false if the file is
   * gone.
   */
  cutPower(choose: CrashChooser): boolean {
    if (!this.#nameDurable && choose(2, 'name') === 0) return false;
    if (this.maybeRemoved && choose(2, 'removal') === 1) return false;
    this.maybeRemoved = false;
    this.#nameDurable = true;
    const sizes = this.#sizeVersions();
    const size = sizes.length > 1 ? sizes[choose(sizes.length, 'size')]! : this.#size;
    // The decisions for each sector depend on that sector alone.
    for (const sector of this.#dirtySectors()) {
      if (sector * SECTOR_BYTES < size) this.#cutSector(sector, choose);
    }
    this.#ranges = [];
    this.#sizes = [];
    this.#liedAbout = 0;
    this.#bytes.truncate(size);
    this.#size = size;
    return true;
  }

  #cutSector(sector: number, choose: CrashChooser): void {
    const versions = this.#versions(sector);
    const last = versions.length - 1;
    const chosen = choose(last + 1, 'sector');
    // Even bytes that were rewritten unchanged are at risk, because a torn sector may hold garbage.
    const torn = (chosen > 0 || last === 0) && choose(2, 'torn') === 1;
    if (chosen === last && !torn) return;
    const kept = versions[chosen]!;
    const left = torn ? tear(versions[Math.max(0, chosen - 1)]!, kept, choose) : kept;
    this.#bytes.write(sector * SECTOR_BYTES, left);
  }

  /** Returns an independent copy of the file, including its unsynced writes. */
  fork(): SimFile {
    return new SimFile(this);
  }

  /** Returns the distinct contents that a sector may have after a power cut, oldest first. */
  #versions(sector: number): Uint8Array[] {
    const versions: Uint8Array[] = [];
    const before = this.#ranges.filter((range) => contains(range, sector));
    const now = this.#bytes.read(sector * SECTOR_BYTES, (sector + 1) * SECTOR_BYTES);
    for (const bytes of [...before.map((range) => sectorOf(range, sector)), now]) {
      const known = versions.findIndex((other) => equal(other, bytes));
      // The current content comes last, but the durable content stays first.
      if (known > 0) versions.splice(known, 1);
      if (known !== 0) versions.push(bytes);
    }
    return versions;
  }

  #sizeVersions(): number[] {
    return [...new Set([...this.#sizes.map(({ was }) => was), this.#size])];
  }

  /** Returns the numbers of the sectors with unsynced writes, in ascending order. */
  #dirtySectors(): number[] {
    const sectors = new Set<number>();
    for (const { firstSector, endSector } of this.#ranges) {
      for (let sector = firstSector; sector < endSector; sector++) sectors.add(sector);
    }
    return [...sectors].sort((a, b) => a - b);
  }
}

function contains({ firstSector, endSector }: UndoRange, sector: number): boolean {
  return sector >= firstSector && sector < endSector;
}

function sectorOf({ firstSector, was }: UndoRange, sector: number): Uint8Array {
  const at = (sector - firstSector) * SECTOR_BYTES;
  return at < was.length ? was.subarray(at, at + SECTOR_BYTES) : ZEROS;
}

function failedRanges(range: UndoRange): UndoRange[] {
  const ranges: UndoRange[] = [];
  for (let sector = range.firstSector; sector < range.endSector; sector++) {
    const was = sectorOf(range, sector);
    ranges.push({ write: SYNC_FAILED, firstSector: sector, endSector: sector + 1, was });
  }
  return ranges;
}

/**
 * Returns a sector torn while `to` was overwriting `from`: a prefix or a suffix is new, or all is
 * garbage.
 */
function tear(from: Uint8Array, to: Uint8Array, choose: CrashChooser): Uint8Array {
  const torn = from.slice();
  const at = choose(SECTOR_BYTES, 'tornAt');
  const how = choose(3, 'tornHow');
  if (how === 0) torn.set(to.subarray(0, at));
  else if (how === 1) torn.set(to.subarray(at), at);
  else for (let i = 0; i < torn.length; i++) torn[i] = Math.imul(at + i + 1, 0x9e37_79b1) >>> 24;
  return torn;
}

function equal(a: Uint8Array, b: Uint8Array): boolean {
  return Buffer.compare(a, b) === 0;
}
