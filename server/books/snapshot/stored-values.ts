import { WORD_BYTES } from '../../../ledger/layout.ts';
import { writeU64 } from '../../../ledger/words.ts';
import { SNAPSHOT_CHUNK_BYTES } from '../../core/books/snapshot.ts';
import { u64At } from '../../core/words.ts';

// Snapshots carry blocks of transfers, and the segments and blocks of LSM runs, as they are stored,
// with their own CRC-32s. In a chunk each value has its key (u64), its length in bytes, and its
// bytes padded to a whole word.

const HEAD_WORDS = 3;

export type StoredValue = [key: bigint, bytes: Buffer];

const wordsFor = (bytes: number): number => HEAD_WORDS + Math.ceil(bytes / WORD_BYTES);

/**
 * Returns as many leading values as fit into one snapshot chunk, and at least 1 if there is any.
 */
export function firstValues<Value extends readonly [bigint, Buffer, ...unknown[]]>(
  all: Iterable<Value>,
): Value[] {
  const values: Value[] = [];
  let words = 0;
  for (const value of all) {
    words += wordsFor(value[1].length);
    if (words * WORD_BYTES > SNAPSHOT_CHUNK_BYTES && values.length > 0) break;
    values.push(value);
  }
  return values;
}

export function packValues(values: readonly [bigint, Buffer, ...unknown[]][]): Uint32Array {
  const words = new Uint32Array(values.reduce((sum, [, { length }]) => sum + wordsFor(length), 0));
  const target = new Uint8Array(words.buffer);
  let at = 0;
  for (const [key, bytes] of values) {
    writeU64(words, at, key);
    words[at + 2] = bytes.length;
    target.set(bytes, (at + HEAD_WORDS) * WORD_BYTES);
    at += wordsFor(bytes.length);
  }
  return words;
}

/**
 * Yields the key and bytes of each stored value in a snapshot chunk. A truncated value is yielded
 * short, so it fails the caller's CRC-32 check.
 */
export function* valuesIn(words: Uint32Array): Generator<StoredValue> {
  const all = Buffer.from(words.buffer, words.byteOffset, words.byteLength);
  for (let at = 0; at + HEAD_WORDS <= words.length; at += wordsFor(words[at + 2]!)) {
    const from = (at + HEAD_WORDS) * WORD_BYTES;
    yield [u64At(words, at), all.subarray(from, from + words[at + 2]!)];
  }
}
