import { kindOf } from '../../../ledger/crossing-kind.ts';
import type { Horizon } from '../../../ledger/horizon.ts';
import { CrossingKind, OPEN_ROW_WORDS, OpenRowWord, TransferWord } from '../../../ledger/layout.ts';
import { isTransfer, startsAtCredit } from '../../../ledger/row-kind.ts';
import { sideOf } from '../books/row.ts';
import { u64At } from '../words.ts';
import { findTransfers } from './look-ups.ts';
import { rowTimestampOf } from './row.ts';
import type { MachineReads, Source } from './source.ts';
import { TimeRows } from './time-rows.ts';

/** A unit between two entries had these rows and accounts. Imports don't change their order. */
export interface Position {
  readonly lastRowTimestamp: bigint;
  readonly accountCount: number;
}

export function positionOf({ lastRowTimestamp, accountCount }: MachineReads): Position {
  return { lastRowTimestamp, accountCount };
}

/**
 * Says which of a unit's rows and accounts a consistent read shows. They are those up to a
 * position, but for the crossings that were open there: these count if the whole cut has their
 * decision, wherever their rows lie.
 */
export class UnitView {
  readonly position: Position;
  /** These transfers were booked after the position, and count. */
  readonly #lateTransfers = new Set<string>();
  readonly #lateAccounts = new Set<string>();
  /** These OPEN rows, by their account, booked something when they were opened that doesn't count. */
  readonly #early = new Map<string, Uint32Array[]>();

  constructor(position: Position) {
    this.position = position;
  }

  /** Takes in the OPEN row of a crossing that was not complete at the position. */
  addCrossing(words: Uint32Array, at: number, counts: boolean): void {
    const kind = kindOf(words, at);
    const record = at + OpenRowWord.record;
    if (counts) {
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

  /** True if the view would need rows that are archived. */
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

  /** The row must be newer than the position. An expiry's row has its pending transfer's record. */
  hasLateRow(row: Uint32Array): boolean {
    const late = this.#lateTransfers;
    return late.size > 0 && isTransfer(row) && late.has(transferKey(row, 0));
  }

  /** Returns the account's rows up to the position that don't count. */
  earlyRows(source: Source, accountId: Uint32Array): Uint32Array[] {
    if (this.#early.size === 0) return [];
    const crossings = isClearingId(accountId)
      ? [...this.#early.values()].flat()
      : (this.#early.get(idKey(accountId, 0)) ?? []);
    return crossings
      .map((opened) => rowOfOpening(source, opened))
      .filter((row) => rowTimestampOf(row) <= this.position.lastRowTimestamp)
      .filter((row) => sideOf(row, accountId) !== null);
  }
}

export function idKey(words: Uint32Array, at: number): string {
  return `${words[at]},${words[at + 1]},${words[at + 2]},${words[at + 3]}`;
}

/** The id alone would not do: the far side of a post or void may have that of another transfer. */
function transferKey(words: Uint32Array, at: number): string {
  const time = at + TransferWord.timestamp;
  return `${idKey(words, at)},${words[time]},${words[time + 1]}`;
}

function isClearingId(id: Uint32Array): boolean {
  return id[2] === 0xffff_ffff && id[3] === 0xffff_ffff;
}

/** An imported post or void has a row timestamp of the past, so posts and voids are found by id. */
function rowOfOpening(source: Source, opened: Uint32Array): Uint32Array {
  const time = u64At(opened, OpenRowWord.openedAt);
  const [row] =
    kindOf(opened) === CrossingKind.resolution
      ? findTransfers(source, opened.subarray(OpenRowWord.record, OpenRowWord.record + 4))
      : new TimeRows(source, { kind: 'all' }, { from: time, to: time, reversed: false }).next(1);
  if (row instanceof Uint32Array) return row;
  throw new Error(`the crossing that was opened at ${time} has no row`);
}
