import { greater } from '../../../../ledger/u128.ts';

/** An entry leads from an id, in its first four words, to the timestamp (u64) of its row. */
export const ENTRY_WORDS = 6;
export const ENTRY_TIMESTAMP = 4;

/** Gives the place of the first of the sorted entries whose id is greater, or their end. */
export function placeAfter(entries: Uint32Array, id: Uint32Array, at: number): number {
  let from = 0;
  let end = entries.length / ENTRY_WORDS;
  while (from < end) {
    const middle = (from + end) >>> 1;
    if (greater(entries, middle * ENTRY_WORDS, id, at)) end = middle;
    else from = middle + 1;
  }
  return from * ENTRY_WORDS;
}
