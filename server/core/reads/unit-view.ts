import { crossingKindOf } from '../../../ledger/crossing-kind.ts';
import type { Horizon } from '../../../ledger/horizon.ts';
import { CrossingKind, OPEN_ROW_WORDS, OpenRowWord, TransferWord } from '../../../ledger/layout.ts';
import { isTransfer, startsAtCredit } from '../../../ledger/row-kind.ts';
import { idKey, isHighHalfMax } from '../../../ledger/u128.ts';
import { sideOf } from '../books/row.ts';
import { u64At } from '../words.ts';
import { findTransfers } from './look-ups.ts';
import { rowTimestampOf } from './row.ts';
import type { MachineReads, ReadSource } from './source.ts';
import { TimeRows } from './time-rows.ts';

/**
 * A point in a unit's history between two log entries, identified by the booking time of its newest
 * transfer and its number of accounts. Both only grow, even with imports.
 */
export interface UnitPosition {
  readonly lastRowTimestamp: bigint;
  readonly accountCount: number;
}

export function positionOf({ lastRowTimestamp, accountCount }: MachineReads): UnitPosition {
  return { lastRowTimestamp, accountCount };
}

/**
 * Decides which of a unit's transfers and accounts a snapshot read across units sees. In general it
 * sees those stored up to `position`. A cross-unit transfer that was in flight then is booked by
 * its units at different times. It is visible if it was committed within the snapshot, whenever
 * this unit booked it.
 */
export class UnitView {
  readonly position: UnitPosition;
  /**
   * The keys of cross-unit transfers that this unit booked after the snapshot's position, but that
   * are visible because another unit decided them within the snapshot.
   */
  readonly #lateTransfers = new Set<string>();
  readonly #lateAccounts = new Set<string>();
  /**
   * By account, the cross-unit transfers that this unit started but that the snapshot doesn't show.
   * Starting one already changed the account, for example by reserving the amount, and the read
   * must undo that.
   */
  readonly #early = new Map<string, Uint32Array[]>();

  constructor(position: UnitPosition) {
    this.position = position;
  }

  /**
   * Registers a cross-unit transfer that was in flight at the snapshot's position; its in-flight
   * state is at `words[at]`. `isVisible` says whether it succeeded within the snapshot.
   */
  addCrossing(words: Uint32Array, at: number, isVisible: boolean): void {
    const kind = crossingKindOf(words, at);
    const record = at + OpenRowWord.record;
    if (isVisible) {
      if (kind === CrossingKind.account) this.#lateAccounts.add(idKey(words, record));
      else this.#lateTransfers.add(transferKey(words, record));
      return;
    }
    const isHeld = kind === CrossingKind.transfer;
    if (!isHeld && kind !== CrossingKind.resolution && kind !== CrossingKind.expiry) return;
    const isCredit = isHeld && startsAtCredit(words, record);
    const own = isCredit ? TransferWord.creditAccountId : TransferWord.debitAccountId;
    const key = idKey(words, record + own);
    const rows = this.#early.get(key) ?? [];
    rows.push(words.slice(at, at + OPEN_ROW_WORDS));
    this.#early.set(key, rows);
  }

  /**
   * Whether the snapshot would need transfers that are archived, given the unit's archiving cut-off
   * (`horizon`).
   */
  isBehind(horizon: Horizon | null): boolean {
    if (horizon === null) return false;
    const isOld = (opened: Uint32Array) => u64At(opened, OpenRowWord.openedAt) <= horizon.time;
    return (
      this.position.lastRowTimestamp < horizon.row ||
      this.#early.values().some((rows) => rows.some(isOld))
    );
  }

  hasAccount(id: Uint32Array, handle: number): boolean {
    if (handle < 0) return false;
    return handle < this.position.accountCount || this.#lateAccounts.has(idKey(id, 0));
  }

  /**
   * Whether the row is a cross-unit transfer that a snapshot read must show although this unit
   * booked it after the snapshot, because the other unit committed it within the snapshot. False
   * for the record of an expiry, which has the same id and timestamp as its pending transfer.
   */
  hasLateRow(row: Uint32Array): boolean {
    const late = this.#lateTransfers;
    return late.size > 0 && isTransfer(row) && late.has(transferKey(row, 0));
  }

  /**
   * Returns the account's bookings that precede the snapshot's position but must be hidden, because
   * they began a cross-unit transfer that the snapshot doesn't show.
   */
  earlyRows(source: ReadSource, accountId: Uint32Array): Uint32Array[] {
    if (this.#early.size === 0) return [];
    const crossings = isHighHalfMax(accountId, 0)
      ? [...this.#early.values()].flat()
      : (this.#early.get(idKey(accountId, 0)) ?? []);
    return crossings
      .map((opened) => rowOfOpening(source, opened))
      .filter((row) => rowTimestampOf(row) <= this.position.lastRowTimestamp)
      .filter((row) => sideOf(row, accountId) !== null);
  }
}

/**
 * Returns a map key from a transfer's id and timestamp. The id alone is not unique: the credit side
 * of a cross-unit post or void may have another transfer's id.
 */
function transferKey(words: Uint32Array, at: number): string {
  const time = at + TransferWord.timestamp;
  return `${idKey(words, at)},${words[time]},${words[time + 1]}`;
}

/**
 * Returns what this unit booked, such as a reservation, when it started the cross-unit transfer
 * whose in-flight state is `opened`. Posts and voids are found by id instead of by time, because an
 * imported one has a past booking time.
 */
function rowOfOpening(source: ReadSource, opened: Uint32Array): Uint32Array {
  const time = u64At(opened, OpenRowWord.openedAt);
  const [row] =
    crossingKindOf(opened) === CrossingKind.resolution
      ? findTransfers(source, opened.subarray(OpenRowWord.record, OpenRowWord.record + 4))
      : new TimeRows(source, { kind: 'all' }, { from: time, to: time, reversed: false }).next(1);
  if (row instanceof Uint32Array) return row;
  throw new Error(`the crossing that was opened at ${time} has no row`);
}
