import { compare, type LsmIndex } from './entries.ts';

/** Largest bucket, in entries, for which the radix sort uses insertion sort. */
const FEW = 12;
const DIGIT_BITS_MAX = 16;

let spare = new Uint32Array(0);

/**
 * Returns index entries sorted by key. It is an MSD radix sort that starts at the highest bits in
 * which the keys differ, so one pass nearly sorts random keys, and sorted input needs none. It
 * overwrites `entries`, and the result is valid until the next call.
 */
export function sortEntries(index: LsmIndex, entries: Uint32Array): Uint32Array {
  if (ascends(index, entries, 0, entries.length)) return entries;
  if (spare.length < entries.length) spare = new Uint32Array(2 * entries.length);
  const sorted = spare.subarray(0, entries.length);
  distribute(index, entries, sorted, 0, entries.length, 0);
  return sorted;
}

function ascends(index: LsmIndex, entries: Uint32Array, from: number, end: number): boolean {
  const { entryWords, keyWords } = index;
  for (let at = from + entryWords; at < end; at += entryWords) {
    if (compare(entries, at - entryWords, entries, at, keyWords) > 0) return false;
  }
  return true;
}

/**
 * Radix-sorts the words `from` to `end` of `source` into the same range of `target`, using `source`
 * as scratch space. The keys must agree before `firstWord`, but must not all be equal.
 */
function distribute(
  index: LsmIndex,
  source: Uint32Array,
  target: Uint32Array,
  from: number,
  end: number,
  firstWord: number,
): void {
  const { entryWords } = index;
  let word = firstWord - 1;
  let least = 0;
  let greatest = 0;
  while (least === greatest) {
    word += 1;
    least = greatest = source[from + word]!;
    for (let at = from + word; at < end; at += entryWords) {
      const value = source[at]!;
      if (value < least) least = value;
      if (value > greatest) greatest = value;
    }
  }
  const bits = Math.min(DIGIT_BITS_MAX, 32 - Math.clz32((end - from) / entryWords));
  const shift = Math.max(0, 32 - Math.clz32(greatest - least) - bits);
  const next = new Int32Array(((greatest - least) >>> shift) + 2);
  for (let at = from + word; at < end; at += entryWords) {
    next[((source[at]! - least) >>> shift) + 1]! += entryWords;
  }
  next[0] = from;
  for (let digit = 1; digit < next.length; digit++) next[digit]! += next[digit - 1]!;
  for (let at = from; at < end; at += entryWords) {
    const digit = (source[at + word]! - least) >>> shift;
    const to = next[digit]!;
    next[digit] = to + entryWords;
    target[to] = source[at]!;
    target[to + 1] = source[at + 1]!;
    target[to + 2] = source[at + 2]!;
    for (let i = 3; i < entryWords; i++) target[to + i] = source[at + i]!;
  }
  for (let digit = 0, begin = from; begin < end; begin = next[digit++]!) {
    const stop = next[digit]!;
    if (stop - begin <= entryWords) continue;
    if (stop - begin <= FEW * entryWords) insert(index, target, begin, stop);
    else if (!ascends(index, target, begin, stop)) {
      source.set(target.subarray(begin, stop), begin);
      distribute(index, source, target, begin, stop, word);
    }
  }
}

function insert(index: LsmIndex, entries: Uint32Array, from: number, end: number): void {
  const { entryWords, keyWords } = index;
  for (let next = from + entryWords; next < end; next += entryWords) {
    for (let at = next; at > from; at -= entryWords) {
      const before = at - entryWords;
      if (compare(entries, before, entries, at, keyWords) <= 0) break;
      for (let i = 0; i < entryWords; i++) {
        const word = entries[at + i]!;
        entries[at + i] = entries[before + i]!;
        entries[before + i] = word;
      }
    }
  }
}
