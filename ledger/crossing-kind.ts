import { hasAny } from './fields.ts';
import { CrossingKind, OpenRowWord, TransferWord } from './layout.ts';

/**
 * Returns what kind of operation (CrossingKind) the in-flight cross-unit transfer at `at` is: a new
 * transfer, an expiry and so on.
 */
export function crossingKindOf(opened: Uint32Array, at = 0): number {
  return opened[at + OpenRowWord.kindAndFlags]! & 0xffff;
}

/** Returns the flags (OpenFlag) of the in-flight cross-unit transfer whose row is at `at`. */
export function openFlagsOf(opened: Uint32Array, at = 0): number {
  return opened[at + OpenRowWord.kindAndFlags]! >>> 16;
}

/**
 * Whether the in-flight cross-unit transfer whose row is at `at` has at least one of `flags`
 * (OpenFlag).
 */
export function hasOpenFlag(opened: Uint32Array, at: number, flags: number): boolean {
  return hasAny(openFlagsOf(opened, at), flags);
}

/**
 * Whether a cross-unit operation of this kind is a single new transfer, as opposed to part of a
 * linked chain, a post, a void or an expiry.
 */
export function isNewTransfer(kind: number): boolean {
  return kind === CrossingKind.transfer || kind === CrossingKind.earmarked;
}

/**
 * Whether a cross-unit transfer of this kind reserves its amount internally (an earmark) while it
 * is in flight, rather than in the account's pending balance.
 */
export function isEarmarking(kind: number): boolean {
  return kind === CrossingKind.earmarked || kind === CrossingKind.chain;
}

/**
 * Whether a cross-unit operation of this kind belongs to an atomic chain of linked transfers or
 * accounts. A chain's members are sent and decided together, and book nothing while in flight.
 */
export function isChainMember(kind: number): boolean {
  return kind === CrossingKind.chain || kind === CrossingKind.account;
}

/**
 * An in-flight post, void or expiry locks its pending transfer's id, and an in-flight account
 * creation locks the account's id. Returns the word offset of that id in the record of an operation
 * of this kind (CrossingKind).
 */
export function claimedWordOf(kind: number): number {
  const isOwn = kind === CrossingKind.expiry || kind === CrossingKind.account;
  return isOwn ? TransferWord.id : TransferWord.pendingId;
}
