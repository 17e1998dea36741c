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
 * Each client's ids ascend, so this merges the stretches that are in order already. It takes from
 * the one with the least id for as long as no other has a lesser one.
 */
export function sorted(entries: Uint32Array): Uint32Array {
  const heap = stretchesOf(entries);
  if (heap.length <= 1) return entries;
  for (let place = heap.length >>> 1; place >= 0; place -= 1) sink(heap, place, entries);
  const all = new Uint32Array(entries.length);
  for (let to = 0; heap.length > 0; sink(heap, 0, entries)) {
    const least = heap[0]!;
    const rival = heap.length > 1 ? heap[lesserChild(heap, 0, entries)]!.next : -1;
    let { next } = least;
    do {
      copy(entries, next, all, to);
      all[to + ENTRY_TIMESTAMP] = entries[next + ENTRY_TIMESTAMP]!;
      all[to + ENTRY_TIMESTAMP + 1] = entries[next + ENTRY_TIMESTAMP + 1]!;
      to += ENTRY_WORDS;
      next += ENTRY_WORDS;
    } while (next < least.end && (rival < 0 || !greater(entries, next, entries, rival)));
    least.next = next;
    if (next < least.end) continue;
    heap[0] = heap.at(-1)!;
    heap.pop();
  }
  return all;
}

/** The entries from `next` to `end` ascend. */
interface Stretch {
  next: number;
  readonly end: number;
}

function stretchesOf(entries: Uint32Array): Stretch[] {
  const stretches: Stretch[] = [];
  for (let next = 0, end = ENTRY_WORDS; end <= entries.length; end += ENTRY_WORDS) {
    if (end < entries.length && !greater(entries, end - ENTRY_WORDS, entries, end)) continue;
    stretches.push({ next, end });
    next = end;
  }
  return stretches;
}

/** Moves a stretch down in the binary heap, until none below it has a lesser id next. */
function sink(heap: Stretch[], from: number, entries: Uint32Array): void {
  for (let place = from; 2 * place + 1 < heap.length; ) {
    const child = lesserChild(heap, place, entries);
    const stretch = heap[place]!;
    if (!greater(entries, stretch.next, entries, heap[child]!.next)) return;
    heap[place] = heap[child]!;
    heap[child] = stretch;
    place = child;
  }
}

function lesserChild(heap: readonly Stretch[], place: number, entries: Uint32Array): number {
  const left = 2 * place + 1;
  if (left + 1 === heap.length) return left;
  return greater(entries, heap[left]!.next, entries, heap[left + 1]!.next) ? left + 1 : left;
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
