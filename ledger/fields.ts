// Accessors for the packed fields of layout.ts. Each takes an array of words and the offset of a
// record or log command (sub-batch) in it. Account and transfer records keep code, flags and ledger
// in the same words, and a stored row begins with its record, so the accessors for records serve
// rows too.
//
// row-kind.ts has the accessors for stored transfers, crossing-kind.ts those for in-flight
// cross-unit transfers, and state/account-store.ts those for accounts in memory.

import { DecideItemWord, SubBatchWord, TransferFlag, TransferWord } from './layout.ts';

const { codeAndFlags, ledger, timeout } = TransferWord;
const F = TransferFlag;

/** The flags of a transfer that posts or voids a pending transfer. */
export const RESOLVING = F.postPendingTransfer | F.voidPendingTransfer;
/** The flags that cap a transfer's amount at an account's balance. */
export const BALANCING = F.balancingDebit | F.balancingCredit;
/** The flags by which a pending transfer closes an account. */
export const CLOSING = F.closingDebit | F.closingCredit;

/** Whether `flags` has at least one of the bits of `wanted`. */
export function hasAny(flags: number, wanted: number): boolean {
  return (flags & wanted) !== 0;
}

/** Whether `flags` has every bit of `wanted`. */
export function hasAll(flags: number, wanted: number): boolean {
  return (flags & wanted) === wanted;
}

/** Returns the low 16 bits of a word that packs two fields. */
export function lowHalf(word: number): number {
  return word & 0xffff;
}

/** Returns the high 16 bits of a word that packs two fields. */
export function highHalf(word: number): number {
  return word >>> 16;
}

/** Packs two 16-bit fields into one word. The result is signed until a Uint32Array stores it. */
export function packHalves(low: number, high: number): number {
  return (high << 16) | low;
}

/** Returns the code of the account or transfer record at `at`. */
export function codeOf(words: Uint32Array, at = 0): number {
  return words[at + codeAndFlags]! & 0xffff;
}

/** Returns the AccountFlag or TransferFlag bits of the record at `at`. */
export function flagsOf(words: Uint32Array, at = 0): number {
  return words[at + codeAndFlags]! >>> 16;
}

/** Whether the account or transfer record at `at` has at least one of `flags`. */
export function hasFlag(words: Uint32Array, at: number, flags: number): boolean {
  return (words[at + codeAndFlags]! & (flags << 16)) !== 0;
}

/** Replaces the code of the account or transfer record at `at`, and keeps its flags. */
export function setCode(words: Uint32Array, at: number, code: number): void {
  words[at + codeAndFlags] = packHalves(code, flagsOf(words, at));
}

/** Sets `flags` in the account or transfer record at `at`, and keeps its other flags. */
export function addFlags(words: Uint32Array, at: number, flags: number): void {
  words[at + codeAndFlags]! |= flags << 16;
}

/** Clears `flags` in the account or transfer record at `at`, and keeps its other flags. */
export function clearFlags(words: Uint32Array, at: number, flags: number): void {
  words[at + codeAndFlags]! &= ~(flags << 16);
}

/** Returns the ledger of the account or transfer record at `at`. */
export function ledgerOf(words: Uint32Array, at = 0): number {
  return words[at + ledger]!;
}

/** Returns the timeout of the transfer record at `at`, in seconds. 0: it never expires. */
export function timeoutOf(words: Uint32Array, at = 0): number {
  return words[at + timeout]!;
}

/** Whether the account or transfer record at `at` is linked to the next one in an atomic chain. */
export function isLinked(words: Uint32Array, at = 0): boolean {
  return hasFlag(words, at, F.linked);
}

/** Whether the transfer record at `at` has the flag `pending`, even if it was resolved since. */
export function isPending(words: Uint32Array, at = 0): boolean {
  return hasFlag(words, at, F.pending);
}

/** Whether the transfer record at `at` posts a pending transfer. */
export function isPost(words: Uint32Array, at = 0): boolean {
  return hasFlag(words, at, F.postPendingTransfer);
}

/** Whether the transfer record at `at` voids a pending transfer. */
export function isVoid(words: Uint32Array, at = 0): boolean {
  return hasFlag(words, at, F.voidPendingTransfer);
}

/** Returns the kind (SubBatchKind) of the log command whose header is at `at`. */
export function subBatchKindOf(words: Uint32Array, at = 0): number {
  return lowHalf(words[at + SubBatchWord.kindAndFlags]!);
}

/** Returns the flags (SubBatchFlag) of the log command whose header is at `at`. */
export function subBatchFlagsOf(words: Uint32Array, at = 0): number {
  return highHalf(words[at + SubBatchWord.kindAndFlags]!);
}

/**
 * Returns the flags (OpenFlag) of the cross-unit transfer at `at`, in another unit's request to
 * commit it.
 */
export function flagsOfItem(words: Uint32Array, at: number): number {
  return (words[at + DecideItemWord.kind]! >>> 8) & 0xff;
}

/**
 * Returns the age (16-bit arrival time) of the client request behind the cross-unit transfer at
 * `at`, which another unit asks to commit. Older requests go first on contended accounts.
 */
export function ticketOfItem(words: Uint32Array, at: number): number {
  return highHalf(words[at + DecideItemWord.kind]!);
}
