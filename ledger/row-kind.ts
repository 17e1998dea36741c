import { BALANCING, flagsOf, hasAll, hasFlag, RESOLVING } from './fields.ts';
import {
  CLEARING_ACCOUNTS_MAX,
  CLEARING_NUMBER_SHIFT,
  RowKind,
  RowKindFlag,
  TransferFlag,
  TransferRowWord,
} from './layout.ts';

export function rowKindOf(rows: Uint32Array, at = 0): number {
  return rows[at + TransferRowWord.kind]! & 0xff;
}

/** The row has RowKindFlag.chained. */
export function isChained(rows: Uint32Array, at = 0): boolean {
  return (rows[at + TransferRowWord.kind]! & RowKindFlag.chained) !== 0;
}

/** A crossing's row names the other unit, and all others 0. */
export function otherUnitOf(rows: Uint32Array, at = 0): number {
  return rows[at + TransferRowWord.kind]! >>> 16;
}

/** The clearing accounts of one ledger and other unit are numbered from 0. */
export function clearingOf(rows: Uint32Array, at = 0): number {
  return (rows[at + TransferRowWord.kind]! >>> CLEARING_NUMBER_SHIFT) & (CLEARING_ACCOUNTS_MAX - 1);
}

/** Makes the leg of a row that is on that clearing account. */
export function rowKindOn(leg: number, clearing: number): number {
  return leg | (clearing << CLEARING_NUMBER_SHIFT);
}

/** The row books a transfer. Rows of the other legs only move pending amounts. */
export function isTransfer(rows: Uint32Array, at = 0): boolean {
  return rowKindOf(rows, at) <= RowKind.creditSide;
}

/** The record is that of a post or a void. */
export function resolves(records: Uint32Array, at = 0): boolean {
  return hasFlag(records, at, RESOLVING);
}

/** The row books a post or a void. */
export function resolvesPending(rows: Uint32Array, at = 0): boolean {
  return resolves(rows, at) && isTransfer(rows, at);
}

/**
 * The row is found by its transfer's id. That of the far side of a post or void is not: the far
 * unit can't refuse it, whatever else a client has used the id for there.
 */
export function hasOwnId(rows: Uint32Array, at = 0): boolean {
  return (
    isTransfer(rows, at) &&
    (rowKindOf(rows, at) !== RowKind.creditSide || !resolvesPending(rows, at))
  );
}

export function isExpiry(rows: Uint32Array, at = 0): boolean {
  const leg = rowKindOf(rows, at);
  return (
    leg === RowKind.expiry || leg === RowKind.debitSideExpiry || leg === RowKind.creditSideExpiry
  );
}

/**
 * A crossing starts in the unit of its debit account, which is its home. Where the credit side is
 * balanced the crossing starts there, because only that side knows the amount. `records` are
 * transfer records or rows.
 */
export function startsAtCredit(records: Uint32Array, at = 0): boolean {
  return hasFlag(records, at, TransferFlag.balancingCredit);
}

/**
 * A new transfer of this kind had no `reservation` by any rules. Posts and voids must not be asked for.
 */
export function isEarmarked(records: Uint32Array, at = 0): boolean {
  return isImported(records, at) || balancesBoth(records, at);
}

export function isImported(records: Uint32Array, at = 0): boolean {
  return hasFlag(records, at, TransferFlag.imported);
}

/** Between units the one that is asked last decides the amount of such a transfer. */
export function balancesBoth(records: Uint32Array, at = 0): boolean {
  return hasAll(flagsOf(records, at), BALANCING);
}

/** The record has a flag by which it may book less than its amount. */
export function balances(records: Uint32Array, at = 0): boolean {
  return hasFlag(records, at, BALANCING);
}

/** The row is a new transfer's that started in this unit, and has no RowKindFlag.chained. */
export function startedHere(rows: Uint32Array, at = 0): boolean {
  const leg = startsAtCredit(rows, at) ? RowKind.creditSide : RowKind.debitSide;
  return rowKindOf(rows, at) === leg && !resolvesPending(rows, at) && !isChained(rows, at);
}

/** A `reservation` in this unit reserved what the row books. */
export function hadHold(rows: Uint32Array, at = 0): boolean {
  return startedHere(rows, at) && !isEarmarked(rows, at);
}

/** The debit account lives in another unit: a clearing account stands in for it. */
export function clearsDebit(rows: Uint32Array, at = 0): boolean {
  const leg = rowKindOf(rows, at);
  if (leg === RowKind.reservation || leg === RowKind.release) return startsAtCredit(rows, at);
  return leg === RowKind.creditSide || leg === RowKind.creditSideExpiry;
}

/** The credit account lives in another unit: a clearing account stands in for it. */
export function clearsCredit(rows: Uint32Array, at = 0): boolean {
  const leg = rowKindOf(rows, at);
  if (leg === RowKind.reservation || leg === RowKind.release) return !startsAtCredit(rows, at);
  return leg === RowKind.debitSide || leg === RowKind.debitSideExpiry;
}
