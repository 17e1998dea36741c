import { crc32 } from 'node:zlib';
import { HISTORY, type Index, type Key } from './entries.ts';

/**
 * A block has up to BLOCK_ENTRIES ascending entries, column by column. It begins with the least
 * value (u32) and the width (0 to 4 bytes) of each column. The columns follow, each value less the
 * least one. Last is a CRC-32 that starts from the block's place, so no block passes for another.
 */
export const BLOCK_ENTRIES = 128;
const HEAD_BYTES = 5;
const CRC_BYTES = 4;
const MASKS = Int32Array.of(0, 0xff, 0xffff, 0xff_ffff, -1);

const packed = new Uint8Array(HISTORY.entryWords * (HEAD_BYTES + 4 * BLOCK_ENTRIES) + CRC_BYTES);
const packedView = new DataView(packed.buffer);

/** The bytes are valid until the next call. */
export function packBlock({ entryWords }: Index, entries: Uint32Array, place: number): Uint8Array {
  const end = entries.length;
  let to = entryWords * HEAD_BYTES;
  for (let column = 0; column < entryWords; column++) {
    let least = entries[column]!;
    let greatest = least;
    for (let at = column; at < end; at += entryWords) {
      const value = entries[at]!;
      if (value < least) least = value;
      if (value > greatest) greatest = value;
    }
    const width = (39 - Math.clz32(greatest - least)) >>> 3;
    packedView.setUint32(column * HEAD_BYTES, least, true);
    packed[column * HEAD_BYTES + 4] = width;
    if (width === 0) continue;
    // Each value overwrites the unused bytes of the one before.
    for (let at = column; at < end; at += entryWords, to += width) {
      packedView.setInt32(to, (entries[at]! - least) | 0, true);
    }
  }
  packedView.setUint32(to, crc32(packed.subarray(0, to), place >>> 0), true);
  return packed.subarray(0, to + CRC_BYTES);
}

export function fitsCrc(bytes: Buffer, seed: number): boolean {
  const end = bytes.length - CRC_BYTES;
  return end > 0 && crc32(bytes.subarray(0, end), seed >>> 0) === bytes.readUInt32LE(end);
}

/** Reads a block that fits its CRC-32. A search unpacks only the entries that it compares. */
export class Block {
  readonly #index: Index;
  readonly #view: DataView;
  readonly #count: number;

  constructor(index: Index, bytes: Uint8Array, count: number) {
    this.#index = index;
    this.#view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    this.#count = count;
  }

  /** Counts the entries below the key, and with `orEqual` also one that has it. */
  countBelow(key: Key, orEqual: boolean): number {
    let from = 0;
    let end = this.#count;
    while (from < end) {
      const middle = (from + end) >>> 1;
      const order = this.#compare(middle, key);
      if (order < 0 || (orEqual && order === 0)) from = middle + 1;
      else end = middle;
    }
    return from;
  }

  /** Writes entries `from` to `end` into `target`, and gives the place after them. */
  unpack(from: number, end: number, target: Uint32Array, to: number): number {
    const view = this.#view;
    const { entryWords } = this.#index;
    const stop = to + (end - from) * entryWords;
    for (let column = 0, start = entryWords * HEAD_BYTES; column < entryWords; column++) {
      const least = view.getInt32(column * HEAD_BYTES, true);
      const width = view.getUint8(column * HEAD_BYTES + 4);
      const mask = MASKS[width]!;
      let byte = start + from * width;
      for (let at = to + column; at < stop; at += entryWords, byte += width) {
        target[at] = (least + (view.getInt32(byte, true) & mask)) | 0;
      }
      start += this.#count * width;
    }
    return stop;
  }

  #compare(entry: number, key: Key): number {
    const view = this.#view;
    const { entryWords, keyWords } = this.#index;
    for (let column = 0, start = entryWords * HEAD_BYTES; column < keyWords; column++) {
      const width = view.getUint8(column * HEAD_BYTES + 4);
      const rest = view.getInt32(start + entry * width, true) & MASKS[width]!;
      const word = (view.getInt32(column * HEAD_BYTES, true) + rest) >>> 0;
      if (word !== key[column]) return word < key[column]! ? -1 : 1;
      start += this.#count * width;
    }
    return 0;
  }
}
