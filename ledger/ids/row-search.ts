import type { RowRing } from './row-ring.ts';

/**
 * Binary search: returns the serial of the first row from `first` on whose u64 at offset `word` is
 * at least (`lo`, `hi`), or `rows.end`. Rows must ascend by that u64.
 */
export function firstRowFrom(
  rows: RowRing,
  first: number,
  word: number,
  lo: number,
  hi: number,
): number {
  let from = first;
  let end = rows.end;
  while (from < end) {
    const middle = Math.floor((from + end) / 2);
    const words = rows.wordsOf(middle);
    const at = rows.offsetOf(middle) + word;
    if (words[at + 1]! < hi || (words[at + 1] === hi && words[at]! < lo)) from = middle + 1;
    else end = middle;
  }
  return from;
}

/**
 * Returns the serial of the row from `first` on whose u64 at offset `word` equals (`lo`, `hi`), or
 * -1. Rows must ascend by that u64.
 */
export function findRow(
  rows: RowRing,
  first: number,
  word: number,
  lo: number,
  hi: number,
): number {
  const serial = firstRowFrom(rows, first, word, lo, hi);
  if (serial === rows.end) return -1;
  const words = rows.wordsOf(serial);
  const at = rows.offsetOf(serial) + word;
  return words[at] === lo && words[at + 1] === hi ? serial : -1;
}

/**
 * Returns the serial of the row in [`first`, `end`) whose u64 at offset `word` equals (`lo`, `hi`),
 * or -1. Gallops back from `end`, because a busy account's previous row is near.
 */
export function findRowBefore(
  rows: RowRing,
  first: number,
  end: number,
  word: number,
  lo: number,
  hi: number,
): number {
  if (end <= first) return -1;
  let above = end;
  let below = end - 1;
  for (let step = 1; below > first && isAfter(rows, below, word, lo, hi); step *= 2) {
    above = below;
    below = Math.max(first, below - step);
  }
  while (below < above) {
    const middle = Math.floor((below + above) / 2);
    if (isAfter(rows, middle, word, lo, hi)) above = middle;
    else below = middle + 1;
  }
  const serial = above - 1;
  if (serial < first) return -1;
  const words = rows.wordsOf(serial);
  const at = rows.offsetOf(serial) + word;
  return words[at] === lo && words[at + 1] === hi ? serial : -1;
}

function isAfter(rows: RowRing, serial: number, word: number, lo: number, hi: number): boolean {
  const words = rows.wordsOf(serial);
  const at = rows.offsetOf(serial) + word;
  return words[at + 1]! > hi || (words[at + 1] === hi && words[at]! > lo);
}
