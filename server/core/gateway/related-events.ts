import { RECORD_WORDS, TransferFlag, TransferWord } from '../../../ledger/layout.ts';
import { resolves } from '../../../ledger/row-kind.ts';

const W = TransferWord;
/** With any of these flags a transfer may make later ones wait. */
const SPECIAL = ~(((TransferFlag.pending | TransferFlag.noted) << 16) | 0xffff);
/** A transfer has three ids. With this many counters about one in ten is wrongly marked. */
const COUNTERS_PER_TRANSFER = 64;
/** A counter has two bits, which say that it was hit once, and more than once. */
const COUNTERS_PER_WORD = 16;

/** Each bit of a mark says that another transfer may name the same id. */
export const Shared = { debit: 1, credit: 2, id: 4, all: 7 } as const;

/**
 * Sets a word in `marks` for each transfer from `first` on, and returns the number of those that may
 * share their id or an account with another one. In a bank's batch they are few, and a counting
 * filter finds them for a part of the cost of tables of all ids. A post or void may leave its
 * accounts out, so with one of them all are marked. `ints` gives zeroed memory.
 */
export function markRelated(
  records: Uint32Array,
  first: number,
  marks: Int32Array,
  ints: (count: number) => Int32Array,
): number {
  const span = marks.length;
  const shift = Math.clz32(span * COUNTERS_PER_TRANSFER - 1);
  const counters = ints((1 << (32 - shift)) / COUNTERS_PER_WORD);
  for (let i = 0, at = first * RECORD_WORDS; i < span; i += 1, at += RECORD_WORDS) {
    if (resolves(records, at)) return marks.fill(Shared.all).length;
    hit(counters, hash(records, at + W.id) >>> shift);
    hit(counters, hash(records, at + W.debitAccountId) >>> shift);
    hit(counters, hash(records, at + W.creditAccountId) >>> shift);
  }
  let marked = 0;
  for (let i = 0, at = first * RECORD_WORDS; i < span; i += 1, at += RECORD_WORDS) {
    const mark =
      (twice(counters, hash(records, at + W.id) >>> shift) * Shared.id) |
      (twice(counters, hash(records, at + W.debitAccountId) >>> shift) * Shared.debit) |
      (twice(counters, hash(records, at + W.creditAccountId) >>> shift) * Shared.credit);
    marks[i] = mark;
    marked += Math.min(1, mark);
  }
  return marked;
}

/**
 * Takes back the marks of accounts on which their own unit keeps the order, and returns the number of
 * transfers that stay marked. Among ordinary transfers on their first try, those are all accounts but
 * the ones that a crossing credits, or that a transfer names which may wait for its id.
 */
export function unmarkLocal(
  records: Uint32Array,
  marks: Int32Array,
  unitOf: (words: Uint32Array, at: number) => number,
  ints: (count: number) => Int32Array,
): number {
  const shift = Math.clz32(marks.length * COUNTERS_PER_TRANSFER - 1);
  const counters = ints((1 << (32 - shift)) / COUNTERS_PER_WORD);
  for (let i = 0, at = 0; i < marks.length; i += 1, at += RECORD_WORDS) {
    if (marks[i] === 0) continue;
    const isOrdinary =
      ((records[at + W.codeAndFlags]! & SPECIAL) | records[at + W.amount + 3]!) === 0;
    if (!isOrdinary) return marks.length;
    const debit = at + W.debitAccountId;
    const credit = at + W.creditAccountId;
    const mayWait = (marks[i]! & Shared.id) !== 0;
    if (mayWait) hit(counters, hash(records, debit) >>> shift);
    if (mayWait || unitOf(records, debit) !== unitOf(records, credit))
      hit(counters, hash(records, credit) >>> shift);
  }
  let marked = 0;
  for (let i = 0, at = 0; i < marks.length; i += 1, at += RECORD_WORDS) {
    if (marks[i] === 0) continue;
    marks[i]! &=
      Shared.id |
      (once(counters, hash(records, at + W.debitAccountId) >>> shift) * Shared.debit) |
      (once(counters, hash(records, at + W.creditAccountId) >>> shift) * Shared.credit);
    marked += Math.min(1, marks[i]!);
  }
  return marked;
}

function hit(counters: Int32Array, counter: number): void {
  const word = counters[counter >>> 4]!;
  const bit = 1 << ((counter & 15) * 2);
  counters[counter >>> 4] = word | bit | ((word & bit) << 1);
}

function once(counters: Int32Array, counter: number): number {
  return (counters[counter >>> 4]! >>> ((counter & 15) * 2)) & 1;
}

function twice(counters: Int32Array, counter: number): number {
  return (counters[counter >>> 4]! >>> ((counter & 15) * 2 + 1)) & 1;
}

/** This needs no seed, because ids that are made to collide only get marked. */
function hash(words: Uint32Array, at: number): number {
  return (
    Math.imul(words[at]!, 0x9e37_79b1) ^
    Math.imul(words[at + 1]!, 0x85eb_ca6b) ^
    Math.imul(words[at + 2]!, 0xc2b2_ae35) ^
    Math.imul(words[at + 3]!, 0x27d4_eb2f)
  );
}
