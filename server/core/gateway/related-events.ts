import { flagsOf, hasAny } from '../../../ledger/fields.ts';
import { RECORD_WORDS, TransferFlag, TransferWord } from '../../../ledger/layout.ts';
import { resolves } from '../../../ledger/row-kind.ts';

const W = TransferWord;
/**
 * The only flags that a transfer may have for `unmarkLocal` to take its shortcut: `pending` and
 * `noted` (has remittance information). With any other flag, later transfers may have to wait.
 */
const ORDINARY_FLAGS = TransferFlag.pending | TransferFlag.noted;
/**
 * Counters per transfer in the counting Bloom filter that finds transfers which share an id or
 * account. With 3 ids in each transfer, about 1 transfer in 10 is a false positive.
 */
const COUNTERS_PER_TRANSFER = 64;
/**
 * Counters of the counting Bloom filter per 32-bit word. A counter's 2 bits mean "hit at least
 * once" and "hit more than once".
 */
const COUNTERS_PER_WORD = 16;

/**
 * Bits that say which of a transfer's ids (debit account, credit account, its own id) another
 * transfer of the request may also use.
 */
export const SharedId = { debit: 1, credit: 2, id: 4, all: 7 } as const;

/**
 * Finds the transfers of a request that may share their id or an account with another one, and
 * returns their number. It writes `SharedId` bits into `marks`, one word for each transfer from
 * `first` on. Such transfers are usually few, and a counting Bloom filter finds them much faster
 * than hash tables of all ids. A post or void may omit its accounts, so it causes all transfers to
 * be marked. `ints` allocates zeroed memory.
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
    if (resolves(records, at)) return marks.fill(SharedId.all).length;
    hit(counters, hash(records, at + W.id) >>> shift);
    hit(counters, hash(records, at + W.debitAccountId) >>> shift);
    hit(counters, hash(records, at + W.creditAccountId) >>> shift);
  }
  let marked = 0;
  for (let i = 0, at = first * RECORD_WORDS; i < span; i += 1, at += RECORD_WORDS) {
    const mark =
      (twice(counters, hash(records, at + W.id) >>> shift) * SharedId.id) |
      (twice(counters, hash(records, at + W.debitAccountId) >>> shift) * SharedId.debit) |
      (twice(counters, hash(records, at + W.creditAccountId) >>> shift) * SharedId.credit);
    marks[i] = mark;
    marked += Math.min(1, mark);
  }
  return marked;
}

/**
 * A shortcut in keeping a request's transfers in order, valid only on its first attempt. `marks`
 * has `SharedId` bits for each transfer, which say that others may use the same account or id, so
 * that the gateway must track their order. But a unit keeps the order within one message anyway. So
 * this clears the bits of each account whose transfers all reach its unit in one message. They stay
 * set if a cross-unit transfer credits the account, or if one of its transfers has a repeated id.
 *
 * Returns the number of transfers that are still marked. If a marked transfer has a huge amount, or
 * a flag other than `pending` and `noted`, it clears nothing and returns `marks.length`.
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
      !hasAny(flagsOf(records, at), ~ORDINARY_FLAGS) && records[at + W.amount + 3] === 0;
    if (!isOrdinary) return marks.length;
    const debit = at + W.debitAccountId;
    const credit = at + W.creditAccountId;
    const mayWait = (marks[i]! & SharedId.id) !== 0;
    if (mayWait) hit(counters, hash(records, debit) >>> shift);
    if (mayWait || unitOf(records, debit) !== unitOf(records, credit))
      hit(counters, hash(records, credit) >>> shift);
  }
  let marked = 0;
  for (let i = 0, at = 0; i < marks.length; i += 1, at += RECORD_WORDS) {
    if (marks[i] === 0) continue;
    marks[i]! &=
      SharedId.id |
      (once(counters, hash(records, at + W.debitAccountId) >>> shift) * SharedId.debit) |
      (once(counters, hash(records, at + W.creditAccountId) >>> shift) * SharedId.credit);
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

/**
 * Hashes a 128-bit id. It needs no seed, because deliberate collisions only cause harmless false
 * positives.
 */
function hash(words: Uint32Array, at: number): number {
  return (
    Math.imul(words[at]!, 0x9e37_79b1) ^
    Math.imul(words[at + 1]!, 0x85eb_ca6b) ^
    Math.imul(words[at + 2]!, 0xc2b2_ae35) ^
    Math.imul(words[at + 3]!, 0x27d4_eb2f)
  );
}
