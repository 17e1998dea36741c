import { BLOCK_BYTES } from '../../server/core/log/format.ts';
import { SparseBytes } from './sparse-bytes.ts';

export const SECTOR_BYTES = 512;

/**
 * What a power cut leaves open: whether a new file's name was kept, or a file being removed is
 * gone; how long the file is; which version of a sector is there; whether that one was only partly
 * written, how, and from where on. And what the end of a process does: whether an operation had
 * begun, was done, or how many of its bytes.
 */
export type Unsure =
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
 * The choice is one of 0 .. options - 1. 0 is what surely was durable, or not torn, and the last is
 * what the process saw.
 */
export type Choose = (options: number, what: Unsure) => number;

/** No sync has covered the write that came after this state. */
interface Before<T> {
  readonly write: number;
  readonly was: T;
}

/** A range has the sectors that a write touched, as they were before it. */
interface Range extends Before<Uint8Array> {
  readonly firstSector: number;
  readonly endSector: number;
  /** The bytes begin with the first sector. Behind their end there were zeros. */
  readonly was: Uint8Array;
}

const OLDER_PAGES_MAX = 4;
const ZEROS = new Uint8Array(SECTOR_BYTES);

/**
 * A failed sync has covered the write: the system takes its pages for clean, so no later sync
 * brings them to disk.
 */
const GIVEN_UP = Number.POSITIVE_INFINITY;

/** A file is what a process sees, and all that a power cut may make of it. */
export class SimFile {
  readonly #bytes: SparseBytes;
  #size = 0;
  #nameDurable = false;
  /** The file was to be removed, and the process ended before that was done. */
  maybeRemoved = false;
  /**
   * The oldest range comes first. A sector that is in none is durable as it is. Ranges that were
   * given up have one sector each.
   */
  #ranges: readonly Range[] = [];
  #sizes: readonly Before<number>[] = [];
  /** These sectors can't be read until they are written again. */
  readonly #unreadable = new Set<number>();
  /** These sectors hold something else than was written last. */
  readonly #damaged = new Set<number>();
  /** Writes up to this one were said to be durable, and are not. */
  #liedAbout = 0;
  /** What the latest writes have replaced, by the offset at which they began. */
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

  /** Null means that a sector of the range is unreadable. */
  read(offset: number, length: number): Uint8Array | null {
    const from = Math.min(offset, this.#size);
    const to = Math.min(offset + length, this.#size);
    for (const sector of this.#unreadable) {
      if (sector * SECTOR_BYTES < to && (sector + 1) * SECTOR_BYTES > from) return null;
    }
    return this.#bytes.read(from, to);
  }

  /** The first `bytes` of the chunks are written, or zeros where the chunks end before. */
  write(write: number, offset: number, chunks: readonly Uint8Array[], bytes: number): void {
    const sizeBefore = this.#size;
    this.extend(write, offset + bytes);
    this.#remember(write, offset, bytes, sizeBefore);
    const end = offset + bytes;
    let at = offset;
    for (const chunk of chunks) {
      if (at >= end) break;
      this.#bytes.write(at, at + chunk.length <= end ? chunk : chunk.subarray(0, end - at));
      at += chunk.length;
    }
  }

  /** The file grows with zeros. */
  extend(write: number, size: number): void {
    if (size <= this.#size) return;
    this.#sizes = [...this.#sizes, { write, was: this.#size }];
    this.#size = size;
  }

  /**
   * Most writes are synced before anybody asks for what was there, so a write makes one copy of
   * what is not new.
   */
  #remember(write: number, offset: number, bytes: number, sizeBefore: number): void {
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

  /** Makes the sectors hold something else than was written. */
  damage(offset: number, bytes: number): void {
    const end = offset + bytes;
    for (let sector = Math.floor(offset / SECTOR_BYTES); sector * SECTOR_BYTES < end; sector++) {
      this.#damaged.add(sector);
    }
  }

  /** Counts the damaged sectors that a read meets. */
  damagedIn(offset: number, length: number): number {
    if (this.#damaged.size === 0) return 0;
    let count = 0;
    for (const sector of this.#damaged) {
      const at = sector * SECTOR_BYTES;
      if (at < offset + length && at + SECTOR_BYTES > offset) count += 1;
    }
    return count;
  }

  /** A sync was said to be done, and was not. */
  lie(covers: number): void {
    this.#liedAbout = Math.max(this.#liedAbout, covers);
  }

  /** A power cut may take what a sync had covered. */
  get isLiedAbout(): boolean {
    const isLost = ({ write }: { write: number }) => write <= this.#liedAbout;
    return this.#sizes.some(isLost) || this.#ranges.some(isLost);
  }

  /**
   * All writes up to `covers` are durable now, and so is what earlier failed syncs had given up
   * below them.
   */
  sync(covers: number): void {
    const ranges = this.#ranges;
    this.#ranges = ranges.filter(({ write, firstSector }, i) => {
      if (write <= covers) return false;
      if (write !== GIVEN_UP) return true;
      const later = ranges.slice(i + 1);
      return !later.some((range) => range.write <= covers && holds(range, firstSector));
    });
    this.#sizes = this.#sizes.slice(this.#sizes.findLastIndex(({ write }) => write <= covers) + 1);
    this.#nameDurable = true;
  }

  /** The size and the name are only late, since the next sync does cover them. */
  failSync(covers: number): void {
    this.#ranges = this.#ranges.flatMap((range) =>
      range.write <= covers ? givenUp(range) : [range],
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
      if (!holds(range, sector)) return range;
      const was = new Uint8Array((range.endSector - range.firstSector) * SECTOR_BYTES);
      was.set(range.was);
      return { ...range, was: flip(was, offset - range.firstSector * SECTOR_BYTES) };
    });
  }

  /** A page that was written only once held zeros before. */
  olderPages(offset: number): readonly Uint8Array[] {
    return this.#older.get(offset) ?? [ZEROS];
  }

  /** Zeros follow the bytes. Like any write, a power cut may undo this where a sync is pending. */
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
   * Counts the different files that a power cut could make of this one, with whole sectors. No file
   * is one of them.
   */
  outcomes(): number {
    let count = this.#nameDurable && !this.maybeRemoved ? 0 : 1;
    const sectors = this.#unsureSectors().map((sector) => ({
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

  /** False means that the power cut leaves no file. */
  cutPower(choose: Choose): boolean {
    if (!this.#nameDurable && choose(2, 'name') === 0) return false;
    if (this.maybeRemoved && choose(2, 'removal') === 1) return false;
    this.maybeRemoved = false;
    this.#nameDurable = true;
    const sizes = this.#sizeVersions();
    const size = sizes.length > 1 ? sizes[choose(sizes.length, 'size')]! : this.#size;
    // All that is asked of a sector rests on that sector alone.
    for (const sector of this.#unsureSectors()) {
      if (sector * SECTOR_BYTES < size) this.#cutSector(sector, choose);
    }
    this.#ranges = [];
    this.#sizes = [];
    this.#liedAbout = 0;
    this.#bytes.truncate(size);
    this.#size = size;
    return true;
  }

  #cutSector(sector: number, choose: Choose): void {
    const versions = this.#versions(sector);
    const last = versions.length - 1;
    const chosen = choose(last + 1, 'sector');
    // Bytes that are written again unchanged are at risk too, for a sector torn by the power may
    // hold neither.
    const torn = (chosen > 0 || last === 0) && choose(2, 'torn') === 1;
    if (chosen === last && !torn) return;
    const kept = versions[chosen]!;
    const left = torn ? tear(versions[Math.max(0, chosen - 1)]!, kept, choose) : kept;
    this.#bytes.write(sector * SECTOR_BYTES, left);
  }

  /** The fork is the same file, for another future. */
  fork(): SimFile {
    return new SimFile(this);
  }

  /** After a power cut the sector may hold any of these, oldest first, without repeats. */
  #versions(sector: number): Uint8Array[] {
    const versions: Uint8Array[] = [];
    const before = this.#ranges.filter((range) => holds(range, sector));
    const now = this.#bytes.read(sector * SECTOR_BYTES, (sector + 1) * SECTOR_BYTES);
    for (const bytes of [...before.map((range) => sectorOf(range, sector)), now]) {
      const known = versions.findIndex((other) => equal(other, bytes));
      // What the process saw comes last, but what was durable stays first.
      if (known > 0) versions.splice(known, 1);
      if (known !== 0) versions.push(bytes);
    }
    return versions;
  }

  #sizeVersions(): number[] {
    return [...new Set([...this.#sizes.map(({ was }) => was), this.#size])];
  }

  /** Sectors ascend. */
  #unsureSectors(): number[] {
    const sectors = new Set<number>();
    for (const { firstSector, endSector } of this.#ranges) {
      for (let sector = firstSector; sector < endSector; sector++) sectors.add(sector);
    }
    return [...sectors].sort((a, b) => a - b);
  }
}

function holds({ firstSector, endSector }: Range, sector: number): boolean {
  return sector >= firstSector && sector < endSector;
}

function sectorOf({ firstSector, was }: Range, sector: number): Uint8Array {
  const at = (sector - firstSector) * SECTOR_BYTES;
  return at < was.length ? was.subarray(at, at + SECTOR_BYTES) : ZEROS;
}

function givenUp(range: Range): Range[] {
  const ranges: Range[] = [];
  for (let sector = range.firstSector; sector < range.endSector; sector++) {
    const was = sectorOf(range, sector);
    ranges.push({ write: GIVEN_UP, firstSector: sector, endSector: sector + 1, was });
  }
  return ranges;
}

/** The power went while `to` was written over `from`. */
function tear(from: Uint8Array, to: Uint8Array, choose: Choose): Uint8Array {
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
