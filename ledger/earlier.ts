/**
 * The events of a request are sent to their units all at once, and still must get the results that
 * they would get one by one. So each carries a hint for each of its two accounts, which bounds what
 * the earlier, unfinished events of its request may do there. The unit counts that as undecided
 * money (transfers/undecided.ts): the event runs at once unless the order could matter.
 *
 * A hint has 16 bits: 7 for the earlier debits, 7 for the earlier credits, and 2 for `Earlier`. A
 * sum is given as a power of two that it does not exceed, by its exponent; 0: there is none. An
 * event's word has the hint of its debit account in the low half.
 */

import { BLOCKING } from './block.ts';
import { BALANCING, flagsOf, hasAny, highHalf, lowHalf, packHalves } from './fields.ts';
import { TransferFlag, TransferWord } from './layout.ts';

/** Besides plain debits and credits the earlier events have these. Each includes those above it. */
export const Earlier = {
  plain: 0,
  /** A post may free money. */
  posts: 1,
  /** A void may also open a closed account again. */
  voids: 2,
  /** One balances, closes, blocks or unblocks the account, or may overflow it: later ones must wait. */
  exclusive: 3,
} as const;

/** Nothing is known of what precedes an event with this word, so it must be sent again. */
export const EARLIER_UNKNOWN = 0xffff_ffff;
/** Amounts of more bits than this could make a balance overflow. */
export const ORDINARY_BITS_MAX = 120;
/** This exponent bounds nothing. */
export const EXPONENT_MAX = 127;

/**
 * A tally collects events of one account. It has a word for the debits and one for the credits, each
 * with the bits of the greatest amount above a count of 16 bits, and a word for `Earlier`.
 */
export const TALLY_WORDS = 3;
const KIND = 2;
const F = TransferFlag;

/** Adds one side of the transfer record at `r` to the tally at `at`. Older rules know no `blocking` flags. */
export function addToTally(
  tally: Int32Array,
  at: number,
  record: Uint32Array,
  r: number,
  isDebit: boolean,
  blocking: number = BLOCKING,
): void {
  const flags = flagsOf(record, r);
  let kind: number = Earlier.plain;
  if (isDebit && hasAny(flags, blocking)) kind = Earlier.exclusive;
  else if (hasAny(flags, F.voidPendingTransfer)) kind = Earlier.voids;
  else if (hasAny(flags, F.postPendingTransfer)) kind = Earlier.posts;
  else {
    const bits = bitsOf(record, r + TransferWord.amount);
    const sum = isDebit ? at : at + 1;
    tally[sum] = packHalves(lowHalf(tally[sum]!) + 1, Math.max(highHalf(tally[sum]!), bits));
    const own = isDebit ? F.balancingDebit | F.closingDebit : F.balancingCredit | F.closingCredit;
    const isHuge = bits > ORDINARY_BITS_MAX && !hasAny(flags, BALANCING);
    if (hasAny(flags, own) || isHuge) kind = Earlier.exclusive;
  }
  tally[at + KIND] = Math.max(tally[at + KIND]!, kind);
}

export function hintOf(tally: Int32Array, at: number): number {
  return exponentOf(tally[at]!) | (exponentOf(tally[at + 1]!) << 7) | (tally[at + KIND]! << 14);
}

/** Returns a hint that bounds the events of both. */
export function joinHints(a: number, b: number): number {
  if (a === 0 || b === 0) return a | b;
  const debits = joinExponents(exponentIn(a, true), exponentIn(b, true));
  const credits = joinExponents(exponentIn(a, false), exponentIn(b, false));
  return debits | (credits << 7) | (Math.max(kindIn(a), kindIn(b)) << 14);
}

export function exponentIn(hint: number, isDebit: boolean): number {
  return (isDebit ? hint : hint >>> 7) & EXPONENT_MAX;
}

/** Returns one of `Earlier`. */
export function kindIn(hint: number): number {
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
