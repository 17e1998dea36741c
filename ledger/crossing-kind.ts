import { hasAny } from './fields.ts';
import { CrossingKind, OpenRowWord, TransferWord } from './layout.ts';

/** Returns the CrossingKind of the open cross-unit transfer whose row is at `at`. */
export function crossingKindOf(opened: Uint32Array, at = 0): number {
  return opened[at + OpenRowWord.kindAndFlags]! & 0xffff;
}

/** Returns the OpenFlag bits of the open cross-unit transfer whose row is at `at`. */
export function openFlagsOf(opened: Uint32Array, at = 0): number {
  return opened[at + OpenRowWord.kindAndFlags]! >>> 16;
}

/** Whether the open crossing's row at `at` has at least one of the OpenFlag bits in `flags`. */
export function hasOpenFlag(opened: Uint32Array, at: number, flags: number): boolean {
  return hasAny(openFlagsOf(opened, at), flags);
}

/**
 * Whether a CrossingKind is a single new transfer, as opposed to a chain member, a post, a void or
 * an expiry.
 */
export function isNewTransfer(kind: number): boolean {
  return kind === CrossingKind.transfer || kind === CrossingKind.earmarked;
}

/**
 * Whether a cross-unit transfer of this CrossingKind reserves its amount by an earmark, which shows
 * in no balance.
 */
export function isEarmarking(kind: number): boolean {
  return kind === CrossingKind.earmarked || kind === CrossingKind.chain;
}

/**
 * Whether a CrossingKind is a member of a linked chain that spans units. Members are sent and
 * decided together, and have no transfer row while they are open.
 */
export function isChainMember(kind: number): boolean {
  return kind === CrossingKind.chain || kind === CrossingKind.account;
}

/**
 * Returns the offset, within its record, of the id that an open crossing of this CrossingKind
 * locks: the pending transfer that it resolves, or the account that it creates.
 */
export function claimedWordOf(kind: number): number {
  const isOwn = kind === CrossingKind.expiry || kind === CrossingKind.account;
  return isOwn ? TransferWord.id : TransferWord.pendingId;
}
