import { crc32 } from 'node:zlib';
import { compare, type LsmIndex, type RunKey } from './entries.ts';

/**
 * Maximum number of blocks that one segment (a group of fence pointers) describes, chosen so that 2
 * segments fill a page.
 */
export const SEGMENT_BLOCKS = 20;
/**
 * Size of a block's Bloom filter in words. A full block gets 8 bits per entry, for about 1 false
 * positive in 40.
 */
const FILTER_WORDS = 32;
const FILTER_PROBES = 4;
const PROBE_FACTOR = 0x9e37_79b1;

/**
 * Returns the size in 32-bit words of a fence pointer, which describes one block of an LSM run: its
 * last key, first key, number (2 words), entry count, and a Bloom filter of its values.
 */
export function fenceWords({ keyWords }: LsmIndex): number {
  return 2 * keyWords + 3 + FILTER_WORDS;
}

export function fenceOf(index: LsmIndex, entries: Uint32Array, blockId: number): FencePointer {
  const { keyWords, entryWords } = index;
  const words = new Uint32Array(fenceWords(index));
  for (let i = 0; i < keyWords; i++) {
    words[i] = entries[entries.length - entryWords + i]!;
    words[keyWords + i] = entries[i]!;
  }
  words[2 * keyWords] = blockId / 2 ** 32;
  words[2 * keyWords + 1] = blockId;
  words[2 * keyWords + 2] = entries.length / entryWords;
  const filter = 2 * keyWords + 3;
  for (let at = 0; at < entries.length; at += entryWords) {
    let hash = bloomHash(index, entries, at);
    for (let i = 0; i < FILTER_PROBES; i++, hash = Math.imul(hash, PROBE_FACTOR)) {
      words[filter + (hash >>> 27)]! |= 1 << (hash >>> 22);
    }
  }
  return new FencePointer(index, words, 0);
}

/**
 * Hashes the indexed value of the entry at `at` for the Bloom filters. Stored filters depend on it,
 * so it must never change.
 */
export function bloomHash({ valueWords }: LsmIndex, entries: Uint32Array, at: number): number {
  let hash = 0;
  for (let i = 0; i < valueWords; i++) {
    hash = Math.imul(hash ^ entries[at + i]!, 0x85eb_ca6b);
    hash ^= hash >>> 15;
  }
  return Math.imul(hash, 0xc2b2_ae35);
}

/**
 * A fence pointer: the key range, number, entry count and Bloom filter of one block of an LSM run.
 */
export class FencePointer {
  readonly words: Uint32Array;
  /** Offset in `words` of the block's last key, which is also where the fence starts. */
  readonly lastAt: number;
  /** Offset in `words` of the block's first key. */
  readonly firstAt: number;
  readonly #idAt: number;

  constructor({ keyWords }: LsmIndex, words: Uint32Array, at: number) {
    this.words = words;
    this.lastAt = at;
    this.firstAt = at + keyWords;
    this.#idAt = at + 2 * keyWords;
  }

  get last(): Uint32Array {
    return this.words.subarray(this.lastAt, this.firstAt);
  }

  get first(): Uint32Array {
    return this.words.subarray(this.firstAt, this.#idAt);
  }

  get blockId(): number {
    return this.words[this.#idAt]! * 2 ** 32 + this.words[this.#idAt + 1]!;
  }

  get count(): number {
    return this.words[this.#idAt + 2]!;
  }

  mayHave(valueHash: number): boolean {
    const filter = this.#idAt + 3;
    for (let i = 0, hash = valueHash; i < FILTER_PROBES; i++) {
      if ((this.words[filter + (hash >>> 27)]! & (1 << (hash >>> 22))) === 0) return false;
      hash = Math.imul(hash, PROBE_FACTOR);
    }
    return true;
  }
}

/**
 * Encodes a segment of an LSM run: `before` (the previous segment's last key, or zeros for the
 * first), the fence pointers of its blocks, and a CRC-32 seeded with the run's number. A segment
 * thus states which keys it covers, so a lost one is detected.
 */
export function packSegment(
  index: LsmIndex,
  run: number,
  before: RunKey,
  fences: readonly FencePointer[],
): Uint32Array {
  const each = fenceWords(index);
  const words = new Uint32Array(index.keyWords + fences.length * each + 1);
  words.set(before);
  for (const [i, { words: from, lastAt }] of fences.entries()) {
    words.set(from.subarray(lastAt, lastAt + each), index.keyWords + i * each);
  }
  words[words.length - 1] = crc32(words.subarray(0, -1), run >>> 0);
  return words;
}

/** A stored group of fence pointers for consecutive blocks of one LSM run. */
export class Segment {
  readonly words: Uint32Array;
  readonly count: number;
  readonly lastAt: number;
  readonly #index: LsmIndex;

  constructor(index: LsmIndex, words: Uint32Array) {
    this.#index = index;
    this.words = words;
    this.count = (words.length - index.keyWords - 1) / fenceWords(index);
    this.lastAt = words.length - 1 - fenceWords(index);
  }

  get before(): Uint32Array {
    return this.words.subarray(0, this.#index.keyWords);
  }

  get last(): Uint32Array {
    return this.words.subarray(this.lastAt, this.lastAt + this.#index.keyWords);
  }

  /** Whether this segment contains the run's first entry at or after `key`. */
  covers(key: RunKey): boolean {
    const { words } = this;
    const { keyWords } = this.#index;
    if (compare(words, this.lastAt, key, 0, keyWords) < 0) return false;
    return compare(words, 0, key, 0, keyWords) < 0 || this.before.every((word) => word === 0);
  }

  fence(block: number): FencePointer {
    const index = this.#index;
    return new FencePointer(index, this.words, index.keyWords + block * fenceWords(index));
  }

  /**
   * Returns the index of the first block whose last key is at or after `key`, or `count` if there
   * is none.
   */
  reaching(key: RunKey): number {
    const { keyWords } = this.#index;
    const each = fenceWords(this.#index);
    let from = 0;
    for (let end = this.count; from < end;) {
      const middle = (from + end) >>> 1;
      if (compare(this.words, keyWords + middle * each, key, 0, keyWords) < 0) from = middle + 1;
      else end = middle;
    }
    return from;
  }
}
