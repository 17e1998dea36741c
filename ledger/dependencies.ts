/**
 * In-request dependencies. A request's transfers are sent to their units in parallel, but must get
 * the results that they would get one by one. So each transfer carries a hint for each of its two
 * accounts, which bounds what the request's earlier, unfinished transfers may still debit or credit
 * there. The unit runs the transfer at once if its result is the same within those bounds, and
 * otherwise has it retried (transfers/undecided.ts).
 *
 * A hint has 16 bits: 7 for the earlier debits, 7 for the earlier credits, and 2 for a
 * DependencyKind. A sum is encoded as the exponent of a power of two that it does not exceed; 0
 * means none. A transfer's word has the debit account's hint in its low half, and the credit
 * account's in its high half.
 */

import { BLOCKING } from './block.ts';
import { BALANCING, flagsOf, hasAny, highHalf, lowHalf, packHalves } from './fields.ts';
import { TransferFlag, TransferWord } from './layout.ts';

/**
 * A request's transfers run in parallel, so one may reach an account before earlier ones have
 * finished. This says what those may still do to the account besides debiting or crediting it,
 * which determines whether it must wait. Each value includes the lower ones.
 */
export const DependencyKind = {
  ordinary: 0,
  /**
   * An earlier, unfinished transfer of the request posts a pending transfer, which may free
   * reserved money.
   */
  posts: 1,
  /**
   * An earlier, unfinished transfer of the request voids a pending transfer, which may free money
   * and reopen a closed account.
   */
  voids: 2,
  /**
   * An earlier, unfinished transfer of the request may drain, close, freeze, unfreeze or overflow
   * the account. The request's later transfers on it must wait.
   */
  exclusive: 3,
} as const;

/**
 * Each transfer carries a word that bounds what earlier, unfinished transfers of its request may
 * still debit or credit to its accounts. This is the word's worst-case value, which makes the
 * transfer be retried. It is used when a restart has lost the real one.
 */
export const DEPENDENCIES_UNKNOWN = 0xffff_ffff;
/**
 * Amounts of up to this many bits are assumed not to overflow a u128 balance. A larger transfer
 * might, so later transfers of its request on the same account wait until it has finished.
 */
export const ORDINARY_BITS_MAX = 120;
/**
 * Each transfer carries an upper bound 2^n on what earlier, unfinished transfers of its request may
 * still debit or credit to an account. This is the largest n, which means "unbounded", and also the
 * mask of its 7 bits.
 */
export const EXPONENT_MAX = 127;

/**
 * Size in words of a tally: a summary of a request's unfinished transfers on one account, which
 * determines whether its later transfers must wait.
 * - Word 0, for debits: their count (low half), and the bit length of the largest (high half).
 * - Word 1: the same for credits.
 * - Word 2: their strongest other effect, such as closing the account (DependencyKind).
 */
export const TALLY_WORDS = 3;
const KIND = 2;
const F = TransferFlag;

/**
 * Adds one side of the unfinished transfer at `r` to the tally at `at`. A tally summarises a
 * request's unfinished transfers on one account, to determine whether its later ones must wait.
 * `blocking` is the transfer flags that count as freezing the account.
 */
export function addToTally(
  tally: Int32Array,
  at: number,
  record: Uint32Array,
  r: number,
  isDebit: boolean,
  blocking: number = BLOCKING,
): void {
  const flags = flagsOf(record, r);
  let kind: number = DependencyKind.ordinary;
  if (isDebit && hasAny(flags, blocking)) kind = DependencyKind.exclusive;
  else if (hasAny(flags, F.voidPendingTransfer)) kind = DependencyKind.voids;
  else if (hasAny(flags, F.postPendingTransfer)) kind = DependencyKind.posts;
  else {
    const bits = bitsOf(record, r + TransferWord.amount);
    const sum = isDebit ? at : at + 1;
    tally[sum] = packHalves(lowHalf(tally[sum]!) + 1, Math.max(highHalf(tally[sum]!), bits));
    const own = isDebit ? F.balancingDebit | F.closingDebit : F.balancingCredit | F.closingCredit;
    const isHuge = bits > ORDINARY_BITS_MAX && !hasAny(flags, BALANCING);
    if (hasAny(flags, own) || isHuge) kind = DependencyKind.exclusive;
  }
  tally[at + KIND] = Math.max(tally[at + KIND]!, kind);
}

/**
 * Returns 16 bits (a hint) with upper bounds on what a request's unfinished transfers may still
 * debit and credit to one account. The request's later transfers carry it. The input at `at` of
 * `tally` has the count and largest size of those debits and credits.
 */
export function hintOf(tally: Int32Array, at: number): number {
  return exponentOf(tally[at]!) | (exponentOf(tally[at + 1]!) << 7) | (tally[at + KIND]! << 14);
}

/**
 * Adds two hints, each a 16-bit upper bound of what some unfinished transfers may still debit and
 * credit to the same account. Returns a hint that bounds both.
 */
export function joinHints(a: number, b: number): number {
  if (a === 0 || b === 0) return a | b;
  const debits = joinExponents(exponentIn(a, true), exponentIn(b, true));
  const credits = joinExponents(exponentIn(a, false), exponentIn(b, false));
  return debits | (credits << 7) | (Math.max(hintKindIn(a), hintKindIn(b)) << 14);
}

/**
 * Returns n such that the request's earlier, unfinished debits (or credits) on an account total at
 * most 2^n, according to the packed `hint`. 0: there are none.
 */
export function exponentIn(hint: number, isDebit: boolean): number {
  return (isDebit ? hint : hint >>> 7) & EXPONENT_MAX;
}

/**
 * Returns, from the packed `hint`, the strongest effect that a request's earlier, unfinished
 * transfers may have on an account (DependencyKind).
 */
export function hintKindIn(hint: number): number {
  return hint >>> 14;
}

function joinExponents(a: number, b: number): number {
  return a === 0 || b === 0 ? a | b : Math.min(EXPONENT_MAX, Math.max(a, b) + 1);
}

function exponentOf(sum: number): number {
  if (sum === 0) return 0;
  const countBits = 32 - Math.clz32(lowHalf(sum) - 1);
  return Math.min(EXPONENT_MAX, Math.max(1, highHalf(sum) + countBits));
}

function bitsOf(words: Uint32Array, at: number): number {
  let limb = 3;
  while (limb > 0 && words[at + limb] === 0) limb -= 1;
  return 32 * limb + 32 - Math.clz32(words[at + limb]!);
}
