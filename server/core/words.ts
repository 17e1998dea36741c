import { bytesOf, concat } from '../../ledger/words.ts';

export { concat };

/**
 * Concatenates word arrays into bytes. A single array is not copied: the result shares its memory.
 */
export function joinWords(parts: readonly Uint32Array[]): Uint8Array {
  return bytesOf(parts.length === 1 ? parts[0]! : concat(parts));
}

/**
 * Returns `bytes` as 32-bit words. The result shares their memory if they are aligned, and is a
 * copy otherwise.
 */
export function asWords(bytes: Uint8Array): Uint32Array {
  if (bytes.byteLength % 4 !== 0)
    throw new RangeError(`${bytes.byteLength} bytes are not a whole number of words`);
  if (bytes.byteOffset % 4 === 0) {
    return new Uint32Array(bytes.buffer, bytes.byteOffset, bytes.byteLength / 4);
  }
  // `Buffer.slice` would not copy.
  return new Uint32Array(new Uint8Array(bytes).buffer);
}

/** Reads a u64 that is stored as two words, low word first. */
export function u64At(words: Uint32Array, offset: number): bigint {
  return (BigInt(words[offset + 1]!) << 32n) | BigInt(words[offset]!);
}

export function putU64(words: Uint32Array, offset: number, value: bigint): void {
  words[offset] = Number(value & 0xffff_ffffn);
  words[offset + 1] = Number(value >> 32n);
}

/** Reads a u64 (low word first) as a number. The value must be below 2^53. */
export function safeIntegerAt(words: Uint32Array, offset: number): number {
  return words[offset + 1]! * 0x1_0000_0000 + words[offset]!;
}
