import { BALANCING, flagsOf, hasAll, hasFlag, RESOLVING } from './fields.ts';
import {
  CLEARING_ACCOUNTS_MAX,
  CLEARING_NUMBER_SHIFT,
  RowKind,
  RowKindFlag,
  TransferFlag,
  TransferRowWord,
} from './layout.ts';

/** Returns the RowKind of the transfer row at `at`. */
export function rowKindOf(rows: Uint32Array, at = 0): number {
  return rows[at + TransferRowWord.kind]! & 0xff;
}

/**
 * Whether the transfer row has RowKindFlag.chained: it belongs to a multi-unit chain, or to a
 * cross-unit transfer that started here without a `reservation` row.
 */
export function isChained(rows: Uint32Array, at = 0): boolean {
  return (rows[at + TransferRowWord.kind]! & RowKindFlag.chained) !== 0;
}

/** Returns the other unit of a cross-unit transfer's row, or 0 for a local row. */
export function otherUnitOf(rows: Uint32Array, at = 0): number {
  return rows[at + TransferRowWord.kind]! >>> 16;
}

/**
 * Returns the number (from 0) of a cross-unit row's clearing account, among those for its ledger
 * and other unit.
 */
export function clearingOf(rows: Uint32Array, at = 0): number {
  return (rows[at + TransferRowWord.kind]! >>> CLEARING_NUMBER_SHIFT) & (CLEARING_ACCOUNTS_MAX - 1);
}

/** Packs a RowKind and a clearing account's number into the low half of `TransferRowWord.kind`. */
export function rowKindOn(kind: number, clearing: number): number {
  return kind | (clearing << CLEARING_NUMBER_SHIFT);
}

/**
 * Whether the row books a transfer, as opposed to a reservation, release or expiry, which only
 * change pending amounts.
 */
export function isTransfer(rows: Uint32Array, at = 0): boolean {
  return rowKindOf(rows, at) <= RowKind.creditSide;
}

/** Whether the transfer record at `at` posts or voids a pending transfer. */
export function resolves(records: Uint32Array, at = 0): boolean {
  return hasFlag(records, at, RESOLVING);
}

/** Whether the transfer row at `at` books a post or a void. */
export function resolvesPending(rows: Uint32Array, at = 0): boolean {
  return resolves(rows, at) && isTransfer(rows, at);
}

/**
 * Whether the row is indexed under its transfer's id. The credit side of a cross-unit post or void
 * is not, because that unit can't refuse it even if a client has used the id there for something
 * else.
 */
export function hasOwnId(rows: Uint32Array, at = 0): boolean {
  return (
    isTransfer(rows, at) &&
    (rowKindOf(rows, at) !== RowKind.creditSide || !resolvesPending(rows, at))
  );
}

export function isExpiry(rows: Uint32Array, at = 0): boolean {
  const kind = rowKindOf(rows, at);
  return (
    kind === RowKind.expiry || kind === RowKind.debitSideExpiry || kind === RowKind.creditSideExpiry
  );
}

/**
 * Whether a cross-unit transfer starts in its credit account's unit instead of its debit account's.
 * It does with `balancingCredit`, because only that unit knows the amount. Accepts records and
 * rows.
 */
export function startsAtCredit(records: Uint32Array, at = 0): boolean {
  return hasFlag(records, at, TransferFlag.balancingCredit);
}

/**
 * Whether a new cross-unit transfer is reserved by an earmark, without a `reservation` row, under
 * every rule version: it is imported or balances both sides. Not for posts and voids.
 */
export function isEarmarked(records: Uint32Array, at = 0): boolean {
  return isImported(records, at) || balancesBoth(records, at);
}

export function isImported(records: Uint32Array, at = 0): boolean {
  return hasFlag(records, at, TransferFlag.imported);
}

/**
 * Whether the transfer record has both balancing flags. Across units, the unit that is asked last
 * then determines the amount.
 */
export function balancesBoth(records: Uint32Array, at = 0): boolean {
  return hasAll(flagsOf(records, at), BALANCING);
}

/** Whether the transfer record has a balancing flag, and so may book less than its amount. */
export function isBalancing(records: Uint32Array, at = 0): boolean {
  return hasFlag(records, at, BALANCING);
}

/**
 * Whether the row is that of a new cross-unit transfer that started in this unit, and has no
 * RowKindFlag.chained.
 */
export function startedHere(rows: Uint32Array, at = 0): boolean {
  const kind = startsAtCredit(rows, at) ? RowKind.creditSide : RowKind.debitSide;
  return rowKindOf(rows, at) === kind && !resolvesPending(rows, at) && !isChained(rows, at);
}

/**
 * Whether a `reservation` row in this unit held the amount of this cross-unit transfer row as
 * pending before it was booked.
 */
export function hadReservation(rows: Uint32Array, at = 0): boolean {
  return startedHere(rows, at) && !isEarmarked(rows, at);
}

/** Whether the row debits a clearing account, because its debit account is in another unit. */
export function clearsDebit(rows: Uint32Array, at = 0): boolean {
  const kind = rowKindOf(rows, at);
  if (kind === RowKind.reservation || kind === RowKind.release) return startsAtCredit(rows, at);
  return kind === RowKind.creditSide || kind === RowKind.creditSideExpiry;
}

/** Whether the row credits a clearing account, because its credit account is in another unit. */
export function clearsCredit(rows: Uint32Array, at = 0): boolean {
  const kind = rowKindOf(rows, at);
  if (kind === RowKind.reservation || kind === RowKind.release) return !startsAtCredit(rows, at);
  return kind === RowKind.debitSide || kind === RowKind.debitSideExpiry;
}
