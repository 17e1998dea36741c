// xxHash32 for the Merkle trees. CRC-32 would not do: most rows end with their own CRC-32, and the
// CRC-32 over any such row is one constant, so a stale row would pass. Stored trees depend on these
// functions, which must not change.

const PRIME_1 = 0x9e37_79b1 | 0;
const PRIME_2 = 0x85eb_ca77 | 0;
const PRIME_3 = 0xc2b2_ae3d | 0;
const PRIME_4 = 0x27d4_eb2f;
const PRIME_5 = 0x1656_67b1;

/** The value of an SQLite column. Reads return integers as `bigint` and blobs as `Buffer`. */
export type SqlValue = number | bigint | string | Uint8Array | Uint32Array | null;

const integer = new BigInt64Array(1);
const halves = new Uint32Array(integer.buffer);

/** Returns the xxHash32 of `count` words from `at`. */
export function hashWords(words: Uint32Array, at: number, count: number, seed = 0): number {
  const end = at + count;
  let hash = (seed + PRIME_5) | 0;
  if (count >= 4) {
    let a = (seed + PRIME_1 + PRIME_2) | 0;
    let b = (seed + PRIME_2) | 0;
    let c = seed | 0;
    let d = (seed - PRIME_1) | 0;
    for (; at + 4 <= end; at += 4) {
      a = round(a, words[at]!);
      b = round(b, words[at + 1]!);
      c = round(c, words[at + 2]!);
      d = round(d, words[at + 3]!);
    }
    hash = (rotate(a, 1) + rotate(b, 7) + rotate(c, 12) + rotate(d, 18)) | 0;
  }
  hash = (hash + 4 * count) | 0;
  for (; at < end; at++)
    hash = Math.imul(rotate(hash + Math.imul(words[at]!, PRIME_3), 17), PRIME_4);
  hash = Math.imul(hash ^ (hash >>> 15), PRIME_2);
  hash = Math.imul(hash ^ (hash >>> 13), PRIME_3);
  return (hash ^ (hash >>> 16)) >>> 0;
}

/**
 * Hashes a row's values and their types, from column `first` on. For a single blob of whole words
 * the result equals `hashWords`.
 */
export function hashValues(row: readonly SqlValue[], first: number): number {
  let hash = 0;
  for (let column = first; column < row.length; column++) {
    const value = row[column] ?? null;
    if (value === null) hash = hashWords(halves, 0, 0, hash ^ 1);
    else if (typeof value === 'string') hash = hashBytes(Buffer.from(value), hash ^ 2);
    else if (value instanceof Uint32Array) hash = hashWords(value, 0, value.length, hash);
    else if (typeof value === 'object') hash = hashBytes(value, hash);
    else hash = hashWords(halvesOf(value), 0, 2, hash ^ 3);
  }
  return hash;
}

/**
 * Returns the low and high 32-bit words of an integer, in a shared array that the next call
 * overwrites.
 */
export function halvesOf(value: number | bigint): Uint32Array {
  if (typeof value === 'bigint') integer[0] = value;
  else {
    // The end of a range may be infinite.
    const finite = Math.min(value, Number.MAX_SAFE_INTEGER);
    halves[0] = finite;
    halves[1] = Math.floor(finite / 2 ** 32);
  }
  return halves;
}

function hashBytes(bytes: Uint8Array, seed: number): number {
  const count = bytes.length >>> 2;
  const { buffer, byteOffset } = bytes.byteOffset % 4 === 0 ? bytes : new Uint8Array(bytes);
  for (let at = 4 * count; at < bytes.length; at++) seed = round(seed, 1 + bytes[at]!);
  return hashWords(new Uint32Array(buffer, byteOffset, count), 0, count, seed);
}

function round(lane: number, word: number): number {
  return Math.imul(rotate(lane + Math.imul(word, PRIME_2), 13), PRIME_1);
}

function rotate(word: number, bits: number): number {
  return (word << bits) | (word >>> (32 - bits));
}
