import { hasAny } from './fields.ts';
import { CrossingKind, OpenRowWord, TransferWord } from './layout.ts';

/** Returns the CrossingKind of the OPEN row at `at`. */
export function kindOf(opened: Uint32Array, at = 0): number {
  return opened[at + OpenRowWord.kindAndFlags]! & 0xffff;
}

/** Returns the bits of OpenFlag of the OPEN row at `at`. */
export function openFlagsOf(opened: Uint32Array, at = 0): number {
  return opened[at + OpenRowWord.kindAndFlags]! >>> 16;
}

/** Whether the open crossing's row at `at` has at least one of the OpenFlag bits in `flags`. */
export function hasOpenFlag(opened: Uint32Array, at: number, flags: number): boolean {
  return hasAny(openFlagsOf(opened, at), flags);
}

/** A crossing of this kind is a new transfer that crosses by itself. */
export function isNewTransfer(kind: number): boolean {
  return kind === CrossingKind.transfer || kind === CrossingKind.earmarked;
}

/** A crossing of this kind has earmarked its money, so that no balance shows it. */
export function isEarmarking(kind: number): boolean {
  return kind === CrossingKind.earmarked || kind === CrossingKind.chain;
}

/**
 * A crossing of this kind is a member of a chain over units: members go together, and no row tells
 * of them while they are open.
 */
export function isMember(kind: number): boolean {
  return kind === CrossingKind.chain || kind === CrossingKind.account;
}

/**
 * A crossing claims an id in its record while it is open: that of the pending transfer which it
 * resolves, or of the account that it is to create. This tells where the id stands.
 */
export function claimedWordOf(kind: number): number {
  const isOwn = kind === CrossingKind.expiry || kind === CrossingKind.account;
  return isOwn ? TransferWord.id : TransferWord.pendingId;
}
