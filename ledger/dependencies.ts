/**
 * In-request dependencies. A request's events are sent to their units in parallel, but must get the
 * results that they would get one by one. So each event carries an ordering hint for each of its
 * two accounts, which bounds what the earlier, unfinished events of its request may do to that
 * account. The unit treats this as undecided money (transfers/undecided.ts): the event runs at once
 * unless the order could matter.
 *
 * A hint has 16 bits: 7 for the earlier debits, 7 for the earlier credits, and 2 for a
 * DependencyKind. A sum is encoded as the exponent of a power of two that it does not exceed; 0
 * means none. An event's word has the debit account's hint in its low half, and the credit
 * account's in its high half.
 */

import { BLOCKING } from './block.ts';
import { BALANCING, flagsOf, hasAny, highHalf, lowHalf, packHalves } from './fields.ts';
import { TransferFlag, TransferWord } from './layout.ts';

/**
 * The strongest effect that earlier, unfinished events of the same request may have on an account.
 * Each value includes the lower ones.
 */
export const DependencyKind = {
  ordinary: 0,
  /** An earlier event posts a pending transfer, which may free reserved money. */
  posts: 1,
  /** An earlier event voids a pending transfer, which may also reopen a closed account. */
  voids: 2,
  /**
   * An earlier event balances, closes, blocks or unblocks the account, or may overflow it. Later
   * events must wait.
   */
  exclusive: 3,
} as const;

/**
 * Dependency word of an event whose ordering hints were lost in a restart. It assumes the worst
 * about both accounts, so the event must be sent again.
 */
export const DEPENDENCIES_UNKNOWN = 0xffff_ffff;
/** Maximum bit length of an amount that is assumed not to overflow a balance. */
export const ORDINARY_BITS_MAX = 120;
/** The exponent in an ordering hint that means "unbounded". Also the mask of the 7-bit field. */
export const EXPONENT_MAX = 127;

/**
 * Size in words of a tally, which sums up a request's unfinished events on one account. Words 0 and
 * 1 are for debits and credits: the bit length of the largest amount (high half) and a count (low
 * half). Word 2 is a DependencyKind.
 */
export const TALLY_WORDS = 3;
const KIND = 2;
const F = TransferFlag;

/**
 * Adds the debit or credit side of the transfer record at `r` to the account's tally of unfinished
 * events at `at`. `blocking` has the account-freeze flags that the rule version supports.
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

/** Encodes the tally at `at` as a 16-bit ordering hint: upper bounds of its debits and credits. */
export function hintOf(tally: Int32Array, at: number): number {
  return exponentOf(tally[at]!) | (exponentOf(tally[at + 1]!) << 7) | (tally[at + KIND]! << 14);
}

/** Combines two ordering hints for one account into a hint that bounds the events of both. */
export function joinHints(a: number, b: number): number {
  if (a === 0 || b === 0) return a | b;
  const debits = joinExponents(exponentIn(a, true), exponentIn(b, true));
  const credits = joinExponents(exponentIn(a, false), exponentIn(b, false));
  return debits | (credits << 7) | (Math.max(hintKindIn(a), hintKindIn(b)) << 14);
}

/**
 * Returns n such that the hint's earlier debits (or credits) total at most 2^n. 0: there are none.
 */
export function exponentIn(hint: number, isDebit: boolean): number {
  return (isDebit ? hint : hint >>> 7) & EXPONENT_MAX;
}

/** Returns the DependencyKind in an ordering hint. */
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
