import { BLOCKED, blockedBy, isBlocking } from '../../../ledger/block.ts';
import { addFlags, clearFlags, flagsOf } from '../../../ledger/fields.ts';
import {
  AccountFlag,
  AccountWord,
  BALANCES_WORDS,
  PendingState,
  RowKind,
  TransferFlag,
  TransferRowWord,
  TransferWord,
} from '../../../ledger/layout.ts';
import { hadReservation, isExpiry, resolvesPending } from '../../../ledger/row-kind.ts';
import { idKey } from '../../../ledger/u128.ts';
import { AccountHistory } from './account-history.ts';
import { findTransfers } from './look-ups.ts';
import type { UnitPage } from './page.ts';
import { isTransfer, rowKindOf, rowTimestampOf, sideOfAccount } from './row.ts';
import { type ReadSource, TIMESTAMP_MAX } from './source.ts';
import type { UnitView } from './unit-view.ts';

/**
 * An account's history as a snapshot read sees it. The account's current state is the starting
 * point, and the bookings that the snapshot (view) doesn't include are rolled back, as with an undo
 * log. An instance serves a single request, and reads all the account's bookings after the
 * snapshot's position. If their number `newerCount` exceeds `newerMax`, it has read only some, and
 * must not be used.
 */
export class ViewedHistory extends AccountHistory {
  readonly newerCount: number = 0;
  readonly #source: ReadSource;
  readonly #accountId: Uint32Array;
  readonly #position: bigint;
  /**
   * The cross-unit transfers that this unit booked only after the snapshot, but that the other unit
   * committed within it, so that the read must show them. Newest first.
   */
  readonly #late: Uint32Array[] = [];
  /**
   * The account's bookings that the snapshot doesn't include, and that must be rolled back. Newest
   * first.
   */
  readonly #hidden: Uint32Array[] = [];
  readonly #earlyCount: number;
  readonly #hiddenTimestamps: ReadonlySet<bigint>;
  /**
   * The ids of pending transfers that are resolved by now, but were still pending as of the
   * snapshot.
   */
  readonly #stillPending = new Set<string>();

  constructor(
    source: ReadSource,
    accountId: Uint32Array,
    handle: number,
    view: UnitView,
    newerMax: number,
  ) {
    super(source, accountId, handle);
    this.#source = source;
    this.#accountId = accountId;
    this.#position = view.position.lastRowTimestamp;
    if (source.machine.accountLatestTransfer(handle) > this.#position) {
      const newer = super.rows(this.#position + 1n, TIMESTAMP_MAX, true, newerMax + 1);
      this.newerCount = newer.length;
      if (newer.length <= newerMax) this.#sortOut(newer, view);
    }
    const early = view.earlyRows(source, accountId);
    early.sort((a, b) => Number(rowTimestampOf(b) - rowTimestampOf(a)));
    for (const row of early) this.#hidden.push(row);
    this.#earlyCount = early.length;
    this.#hiddenTimestamps = new Set(this.#hidden.map((row) => rowTimestampOf(row)));
    for (const row of this.#hidden) {
      if (isExpiry(row)) this.#stillPending.add(idKey(row, TransferWord.id));
      else if (resolvesPending(row)) this.#stillPending.add(idKey(row, TransferWord.pendingId));
    }
  }

  /**
   * Returns a transfer of the account with the pending state that it has in the snapshot, or null
   * if the snapshot doesn't include it.
   */
  shown(row: Uint32Array): Uint32Array | null {
    if (this.#hiddenTimestamps.has(rowTimestampOf(row))) return null;
    const hasState = row[TransferRowWord.pendingState] !== PendingState.none;
    if (!hasState || !this.#stillPending.has(idKey(row, TransferWord.id))) return row;
    return row.with(TransferRowWord.pendingState, PendingState.pending);
  }

  override record(): Uint32Array {
    const record = super.record();
    const { debitsPending } = AccountWord;
    this.rollBack(record.subarray(debitsPending, debitsPending + BALANCES_WORDS), this.#hidden);
    for (const row of this.#hidden) {
      const closes = this.#closes(row);
      if (closes === true) clearFlags(record, 0, AccountFlag.closed);
      else if (closes === false) addFlags(record, 0, AccountFlag.closed);
    }
    clearFlags(record, 0, BLOCKED);
    for (const block of this.blocks()) addFlags(record, 0, blockedBy(block));
    return record;
  }

  /**
   * Returns the account freezes (blocks) in force as of the snapshot: including those that have
   * ended since, and excluding those set since.
   */
  override blocks(): Uint32Array[] {
    const ended = this.#hidden
      .filter((row) => isBlocking(row) && sideOfAccount(row, this.#accountId) === 'debit')
      .filter((row) => isExpiry(row) || resolvesPending(row))
      .map((row) => {
        const at = isExpiry(row) ? TransferWord.id : TransferWord.pendingId;
        return findTransfers(this.#source, row.slice(at, at + 4))[0] as Uint32Array;
      });
    return [...super.blocks(), ...ended].flatMap((row) => this.shown(row) ?? []);
  }

  override rows(from: bigint, to: bigint, reversed: boolean, limit: number): Uint32Array[] {
    const last = to < this.#position ? to : this.#position;
    const older = from > last ? [] : super.rows(from, last, reversed, limit + this.#earlyCount);
    const late = this.#late.filter((row) => isWithin(row, from, to));
    const rows = reversed ? [...late, ...older] : [...older, ...late.reverse()];
    return rows.flatMap((row) => this.shown(row) ?? []).slice(0, limit);
  }

  override balancesAt(timestamp: bigint): Uint32Array {
    const balances = super.balancesAt(timestamp);
    this.rollBack(
      balances,
      this.#hidden.filter((row) => rowTimestampOf(row) <= timestamp),
    );
    return balances;
  }

  /**
   * If more pages follow, ends an oldest-first page before the first transfer that the snapshot
   * hides. The next page starts where this one ends, so otherwise that transfer would never be
   * returned.
   */
  override endPage(page: UnitPage, from: bigint, reversed: boolean): UnitPage {
    if (reversed || !page.more) return page;
    const skipped = this.#hidden.findLast(
      (row) => isTransfer(row) && isWithin(row, from, page.position),
    );
    if (skipped === undefined) return page;
    const position = rowTimestampOf(skipped) - 1n;
    return { more: true, position, rows: page.rows.filter((row) => isWithin(row, 0n, position)) };
  }

  /**
   * Divides the account's bookings that are newer than the snapshot into those that a read shows
   * nevertheless, because another unit committed them within the snapshot, and those that it must
   * undo.
   * If a reservation is undone, so is the booking that used it, or a balance would fall below 0.
   * Only a faulty peer's snapshot can separate the two.
   */
  #sortOut(newer: readonly Uint32Array[], view: UnitView): void {
    const reserved = new Set<string>();
    for (const row of newer.toReversed()) {
      const needs = resolvesPending(row) ? TransferWord.pendingId : TransferWord.id;
      if (view.hasLateRow(row) && !reserved.has(idKey(row, needs))) this.#late.push(row);
      else {
        this.#hidden.push(row);
        const isPending = isTransfer(row) && (flagsOf(row) & TransferFlag.pending) !== 0;
        if (isPending || rowKindOf(row) === RowKind.reservation)
          reserved.add(idKey(row, TransferWord.id));
      }
    }
    this.#late.reverse();
    this.#hidden.reverse();
  }

  /** Returns true if the row closed the account, false if it reopened it, and otherwise null. */
  #closes(row: Uint32Array): boolean | null {
    const isDebit = sideOfAccount(row, this.#accountId) === 'debit';
    const closing = isDebit ? TransferFlag.closingDebit : TransferFlag.closingCredit;
    const isVoid = (flagsOf(row) & TransferFlag.voidPendingTransfer) !== 0;
    const isOwn = !isVoid || !isTransfer(row);
    if ((flagsOf(isOwn ? row : this.resolvedBy(row, 0)!) & closing) === 0) return null;
    if (!isTransfer(row)) return rowKindOf(row) === RowKind.reservation;
    return hadReservation(row) ? null : !isVoid;
  }
}

function isWithin(row: Uint32Array, from: bigint, to: bigint): boolean {
  const timestamp = rowTimestampOf(row);
  return timestamp >= from && timestamp <= to;
}
