import { BALANCING, flagsOf, hasAll, hasFlag, RESOLVING } from './fields.ts';
import {
  CLEARING_ACCOUNTS_MAX,
  CLEARING_NUMBER_SHIFT,
  RowKind,
  RowKindFlag,
  TransferFlag,
  TransferRowWord,
} from './layout.ts';

/**
 * Returns what the stored row at `at` records (RowKind): a local transfer, one side of a cross-unit
 * transfer, an expiry and so on.
 */
export function rowKindOf(rows: Uint32Array, at = 0): number {
  return rows[at + TransferRowWord.kind]! & 0xff;
}

/**
 * Whether the stored transfer at `at` has the flag `chained`, which says that its amount was not
 * held as pending while it waited for another unit (shard). All transfers of linked chains that
 * span units have it. So do most single cross-unit transfers, in the unit where they started.
 */
export function isChained(rows: Uint32Array, at = 0): boolean {
  return (rows[at + TransferRowWord.kind]! & RowKindFlag.chained) !== 0;
}

/** Returns the other unit of a cross-unit transfer's row, or 0 for a local row. */
export function otherUnitOf(rows: Uint32Array, at = 0): number {
  return rows[at + TransferRowWord.kind]! >>> 16;
}

/**
 * Returns which clearing account (numbered from 0 per ledger and other unit) took the remote side
 * of the stored cross-unit transfer at `at`.
 */
export function clearingOf(rows: Uint32Array, at = 0): number {
  return (rows[at + TransferRowWord.kind]! >>> CLEARING_NUMBER_SHIFT) & (CLEARING_ACCOUNTS_MAX - 1);
}

/**
 * Packs a stored transfer's kind (RowKind) and the number of its clearing account into 16 bits, as
 * the row stores them.
 */
export function rowKindOn(kind: number, clearing: number): number {
  return kind | (clearing << CLEARING_NUMBER_SHIFT);
}

/**
 * Whether the stored row at `at` is a transfer, as opposed to an expiry or another internal row
 * that only changes pending balances.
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
 * Whether a look-up by transfer id finds the stored row at `at`. False for internal rows such as
 * expiries. Also false for the credit side of a cross-unit post or void, which must be booked even
 * if another transfer in that unit has the same id.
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
 * Whether a cross-unit transfer is prepared in its credit account's unit instead of its debit
 * account's. It is if its amount is capped at the credit account's balance, which only that unit
 * knows. Accepts records and stored rows.
 */
export function startsAtCredit(records: Uint32Array, at = 0): boolean {
  return hasFlag(records, at, TransferFlag.balancingCredit);
}

/**
 * Under old rules, a new cross-unit transfer's amount is booked as pending until the other unit
 * answers. Returns whether this transfer is an exception, whose amount is only reserved internally
 * (an earmark): an import, or one capped at both accounts' balances. Not for posts and voids.
 */
export function isEarmarked(records: Uint32Array, at = 0): boolean {
  return isImported(records, at) || balancesBoth(records, at);
}

export function isImported(records: Uint32Array, at = 0): boolean {
  return hasFlag(records, at, TransferFlag.imported);
}

/**
 * Whether the transfer's amount is capped at the balances of both its accounts. Across units, the
 * unit that is asked last then determines the amount.
 */
export function balancesBoth(records: Uint32Array, at = 0): boolean {
  return hasAll(flagsOf(records, at), BALANCING);
}

/**
 * Whether the transfer's amount is capped at an account's balance, so that it may book less than
 * requested.
 */
export function isBalancing(records: Uint32Array, at = 0): boolean {
  return hasFlag(records, at, BALANCING);
}

/**
 * Whether the stored row at `at` books a new cross-unit transfer (not a post or void) that this
 * unit prepared, as opposed to one that another unit sent here.
 *
 * Always false for `chained` rows, whose amount was not held as pending while they waited for
 * another unit. These are all transfers of linked chains that span units, and most single
 * cross-unit transfers in the unit where they started. Callers must handle them separately.
 */
export function startedHere(rows: Uint32Array, at = 0): boolean {
  const kind = startsAtCredit(rows, at) ? RowKind.creditSide : RowKind.debitSide;
  return rowKindOf(rows, at) === kind && !resolvesPending(rows, at) && !isChained(rows, at);
}

/**
 * Whether this unit booked the amount of the stored cross-unit transfer at `at` as pending while it
 * was in flight, as old rules did. Recomputing balances must then release that amount.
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
