import { toBigInt } from '../../../ledger/u128.ts';
import { invalid } from './reader.ts';

/**
 * Decodes an id, amount or sum from at most 16 big-endian bytes. `name` is the field's name, for
 * the error message.
 */
export function u128Of(bytes: Uint8Array, name: string): bigint {
  return toBigInt(wireWords(bytes, name), 0);
}

/** Decodes at most 16 big-endian bytes into 4 u32 words, lowest first. */
export function wireWords(bytes: Uint8Array, name: string): Uint32Array {
  if (bytes.length > 16) throw invalid(`${name}: ${bytes.length} bytes, at most 16`);
  const words = new Uint32Array(4);
  bytes.forEach((byte, at) => {
    const index = bytes.length - 1 - at;
    words[index >> 2]! |= byte << ((index & 3) << 3);
  });
  return words;
}

/** Encodes a number as big-endian bytes without leading zeros. */
export function wireBytes(value: bigint): Buffer {
  const hex = value === 0n ? '' : value.toString(16);
  return Buffer.from(hex.length % 2 === 0 ? hex : `0${hex}`, 'hex');
}

/** Encodes the u128 in the 4 words at `at` as big-endian bytes without leading zeros. */
export function bytesAt(words: Uint32Array, at: number): Buffer {
  const bytes = Buffer.alloc(16);
  for (let word = 0; word < 4; word += 1) bytes.writeUInt32BE(words[at + word]!, 12 - 4 * word);
  const first = bytes.findIndex((byte) => byte !== 0);
  return first < 0 ? bytes.subarray(16) : bytes.subarray(first);
}
