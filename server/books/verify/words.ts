import { toBigInt } from '../../../ledger/u128.ts';

/** Returns the 128-bit id at `at` as 32 hex digits, as the SQL views show it. */
export function idHex(words: Uint32Array, at: number): string {
  return toBigInt(words, at).toString(16).padStart(32, '0');
}

/** Returns the index of the first of `count` words in which `a` and `b` differ, or -1. */
export function firstUnequal(
  a: Uint32Array,
  aAt: number,
  b: Uint32Array,
  bAt: number,
  count: number,
): number {
  for (let word = 0; word < count; word++) if (a[aAt + word] !== b[bAt + word]) return word;
  return -1;
}

export function hexWord(word: number): string {
  return `0x${word.toString(16).padStart(8, '0')}`;
}
