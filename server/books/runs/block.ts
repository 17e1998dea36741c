import { crc32 } from 'node:zlib';
import { partitionPoint } from '../file/search.ts';
import { HISTORY, type LsmIndex, type RunKey } from './entries.ts';

/**
 * Maximum number of entries in a block of an LSM run. A block stores sorted entries column by
 * column, with frame-of-reference encoding: a header with each column's minimum (u32) and width (0
 * to 4 bytes), then the columns as differences from their minimum. Last is a CRC-32 seeded with the
 * block's number, so a misplaced block is detected.
 */
export const BLOCK_ENTRIES = 128;
const HEAD_BYTES = 5;
const CRC_BYTES = 4;
const MASKS = Int32Array.of(0, 0xff, 0xffff, 0xff_ffff, -1);

const packed = new Uint8Array(HISTORY.entryWords * (HEAD_BYTES + 4 * BLOCK_ENTRIES) + CRC_BYTES);
const packedView = new DataView(packed.buffer);

/**
 * Encodes sorted LSM index entries as a block. The block's number seeds its CRC-32. The result is
 * valid until the next call.
 */
export function packBlock(
  { entryWords }: LsmIndex,
  entries: Uint32Array,
  blockId: number,
): Uint8Array {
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
    // Each 4-byte write overwrites the unused high bytes of the previous one.
    for (let at = column; at < end; at += entryWords, to += width) {
      packedView.setInt32(to, (entries[at]! - least) | 0, true);
    }
  }
  packedView.setUint32(to, crc32(packed.subarray(0, to), blockId >>> 0), true);
  return packed.subarray(0, to + CRC_BYTES);
}

export function fitsCrc(bytes: Buffer, seed: number): boolean {
  const end = bytes.length - CRC_BYTES;
  return end > 0 && crc32(bytes.subarray(0, end), seed >>> 0) === bytes.readUInt32LE(end);
}

/**
 * Decoder for one block of an LSM run, whose CRC-32 the caller has verified. A search decodes only
 * the entries that it compares.
 */
export class RunBlock {
  readonly #index: LsmIndex;
  readonly #view: DataView;
  readonly #count: number;

  constructor(index: LsmIndex, bytes: Uint8Array, count: number) {
    this.#index = index;
    this.#view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    this.#count = count;
  }

  /** Returns the number of entries whose key is below `key`, or at most `key` if `orEqual`. */
  countBelow(key: RunKey, orEqual: boolean): number {
    return partitionPoint(this.#count, (entry) => {
      const order = this.#compare(entry, key);
      return order < 0 || (orEqual && order === 0);
    });
  }

  /**
   * Decodes the entries `from` up to, but not including, `end` into `target[to]`. Returns the
   * offset after them.
   */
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

  #compare(entry: number, key: RunKey): number {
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
