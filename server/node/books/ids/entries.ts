import { TRANSFER_ROW_WORDS, TransferRowWord } from '../../../../ledger/layout.ts';
import { copy, greater } from '../../../../ledger/u128.ts';
import { hasOwnId } from '../../../core/books/row.ts';

/** An entry leads from an id, in its first four words, to the timestamp (u64) of its row. */
export const ENTRY_WORDS = 6;
export const ENTRY_TIMESTAMP = 4;

/** Gives the entries of those rows that are transfers, ascending by id. */
export function entriesOf(rows: Uint32Array): Uint32Array {
  const entries = new Uint32Array((rows.length / TRANSFER_ROW_WORDS) * ENTRY_WORDS);
  let to = 0;
  for (let at = 0; at < rows.length; at += TRANSFER_ROW_WORDS) {
    if (!hasOwnId(rows, at)) continue;
    copy(rows, at, entries, to);
    entries[to + ENTRY_TIMESTAMP] = rows[at + TransferRowWord.rowTimestamp]!;
    entries[to + ENTRY_TIMESTAMP + 1] = rows[at + TransferRowWord.rowTimestamp + 1]!;
    to += ENTRY_WORDS;
  }
  return sorted(entries.subarray(0, to));
}

/**
 * Uses the entries up. Each client's ids ascend, so this merges the stretches that are in order
 * already, and the fewer they are the less it takes.
 */
export function sorted(entries: Uint32Array): Uint32Array {
  let starts = [0];
  for (let at = ENTRY_WORDS; at < entries.length; at += ENTRY_WORDS) {
    if (greater(entries, at - ENTRY_WORDS, entries, at)) starts.push(at);
  }
  let [from, to]: [Uint32Array, Uint32Array] = [entries, new Uint32Array(entries.length)];
  while (starts.length > 1) {
    for (let i = 0; i < starts.length; i += 2) {
      merge(from, starts[i]!, starts[i + 1] ?? from.length, starts[i + 2] ?? from.length, to);
    }
    starts = starts.filter((_, i) => i % 2 === 0);
    [from, to] = [to, from];
  }
  return from;
}

function merge(from: Uint32Array, start: number, middle: number, end: number, to: Uint32Array) {
  let left = start;
  let right = middle;
  for (let at = start; at < end; at += ENTRY_WORDS) {
    const takesRight = left === middle || (right < end && greater(from, left, from, right));
    const next = takesRight ? right : left;
    if (takesRight) right += ENTRY_WORDS;
    else left += ENTRY_WORDS;
    copy(from, next, to, at);
    to[at + ENTRY_TIMESTAMP] = from[next + ENTRY_TIMESTAMP]!;
    to[at + ENTRY_TIMESTAMP + 1] = from[next + ENTRY_TIMESTAMP + 1]!;
  }
}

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
