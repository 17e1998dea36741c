import {
  PendingState,
  RowKind,
  TRANSFER_ROW_WORDS,
  TransferRowWord,
  TransferWord,
} from '../../../ledger/layout.ts';
import { NoteWord } from '../../../ledger/note.ts';
import { isZero, toBigInt } from '../../../ledger/u128.ts';
import type { Scope } from '../access/scope.ts';
import type { ScanQuery } from '../books/books.ts';
import { NOTE_KEYS_MAX } from '../limits.ts';
import { concat, u64At } from '../words.ts';
import { type ArchiveGap, createdAt, gapOf, pageAfterGap } from './archived.ts';
import {
  boundsOf,
  FilterBit,
  FilterWord,
  filterCode,
  hasBit,
  meetsTransfer,
  scopeOf,
  wantedReference,
} from './filter.ts';
import { findTransfers } from './look-ups.ts';
import { notesWithReference } from './notes.ts';
import { collectPage, packPage, type UnitPage } from './page.ts';
import { rowKindOf, rowTimestampOf, withPendingState } from './row.ts';
import type { ReadSource } from './source.ts';
import { TimeRows } from './time-rows.ts';

/**
 * Returns a packed page of the unit's transfers: the page header and rows. A cross-unit transfer is
 * listed by the unit of its debit account, once it is booked there.
 */
export function queryTransfers(source: ReadSource, filter: Uint32Array): Uint32Array {
  const reference = wantedReference(filter);
  const read = (from: bigint): UnitPage =>
    reference === null
      ? pageByTime(source, filter, from)
      : pageByReference(source, filter, reference, from);
  return packPage(pageAfterGap(gapOfQuery(source, filter), filter, read));
}

function gapOfQuery({ machine }: ReadSource, filter: Uint32Array): ArchiveGap | null {
  const { horizon } = machine;
  if (horizon === null || hasBit(filter, FilterBit.pastHorizon)) return null;
  // A transfer's payment reference may be stored in a unit that doesn't store the transfer.
  if (hasBit(filter, FilterBit.reference)) return { row: horizon.time, time: horizon.time };
  if (filter[FilterWord.pendingState] === PendingState.pending) return null;
  if (hasBit(filter, FilterBit.ledger)) {
    const ledger = filter[FilterWord.ledger]!;
    // The error `archived` would reveal that a ledger outside the caller's scope has accounts.
    if (scopeOf(filter)?.touches(ledger) === false) return null;
    const [oldest] = machine.accountsOfLedger(ledger);
    if (oldest === undefined || createdAt(machine, oldest) > horizon.row) return null;
  }
  return gapOf(horizon, null, filterCode(filter));
}

function pageByTime(source: ReadSource, filter: Uint32Array, from: bigint): UnitPage {
  const rows = new TimeRows(source, scanSource(filter), {
    from,
    to: boundsOf(filter).to,
    reversed: hasBit(filter, FilterBit.reversed),
  });
  const scope = scopeOf(filter);
  const isWanted = (row: Uint32Array) =>
    rowKindOf(row) < RowKind.creditSide &&
    meetsTransfer(filter, row) &&
    (scope === null || mayShow(source, scope, row));
  const page = collectPage({
    limit: filter[FilterWord.limit]!,
    next: (max) => rows.next(max),
    pick: (row) => (isWanted(row) ? row : null),
    timestampOf: rowTimestampOf,
  });
  if (scope === null || page.more) return page;
  // The last row scanned may be outside the scope, and the page token would leak its time.
  const last = page.rows.at(-1);
  return { ...page, position: last === undefined ? 0n : rowTimestampOf(last) };
}

/**
 * Searches this unit's remittance information for a payment reference, and returns a page of the
 * matching transfers, by timestamp. If the unit doesn't store a match's debit side, it returns a
 * placeholder of kind `creditSide` with only id, timestamp and ledger, which the gateway replaces
 * with the transfer.
 */
function pageByReference(
  source: ReadSource,
  filter: Uint32Array,
  reference: Uint8Array,
  fromTimestamp: bigint,
): UnitPage {
  const toTimestamp = boundsOf(filter).to;
  const reversed = hasBit(filter, FilterBit.reversed);
  const query = { reference, fromTimestamp, toTimestamp, reversed, limit: NOTE_KEYS_MAX };
  const { notes, next } = notesWithReference(source, query);
  const found = findTransfers(source, concat(notes.map((note) => note.subarray(0, 4))));
  const scope = scopeOf(filter);
  const rows: Uint32Array[] = [];
  let position = 0n;
  for (const [i, note] of notes.entries()) {
    const row = rowOfNote(source, note, found[i]);
    const ledger = row[TransferWord.ledger]!;
    const isWanted =
      rowKindOf(row) === RowKind.creditSide
        ? ledger === 0 || scope?.touches(ledger) !== false
        : meetsTransfer(filter, row) && (scope === null || mayShow(source, scope, row));
    if (!isWanted) continue;
    position = u64At(note, NoteWord.timestamp);
    if (rows.push(row) === filter[FilterWord.limit]) return { more: true, position, rows };
  }
  if (next === null) return { more: false, position, rows };
  return { more: true, position: reversed ? next + 1n : next - 1n, rows };
}

function rowOfNote({ machine }: ReadSource, note: Uint32Array, found: unknown): Uint32Array {
  const timestamp = u64At(note, NoteWord.timestamp);
  if (
    found instanceof Uint32Array &&
    rowKindOf(found) < RowKind.creditSide &&
    u64At(found, TransferWord.timestamp) === timestamp
  ) {
    return withPendingState(machine, [found])[0]!;
  }
  const row = new Uint32Array(TRANSFER_ROW_WORDS);
  row.set(note.subarray(0, 4), TransferWord.id);
  row.set(note.subarray(NoteWord.timestamp, NoteWord.timestamp + 2), TransferWord.timestamp);
  row[TransferWord.ledger] = note[NoteWord.ledger]!;
  row[TransferRowWord.kind] = RowKind.creditSide;
  return row;
}

/**
 * Whether either account of the transfer may be in the caller's scope. True if this server doesn't
 * know an account; the gateway then decides.
 */
function mayShow({ isInside }: ReadSource, scope: Scope, row: Uint32Array): boolean {
  return (
    scope.touches(row[TransferWord.ledger]!) &&
    (isInside?.(scope, row, TransferWord.debitAccountId) !== false ||
      isInside(scope, row, TransferWord.creditAccountId) !== false)
  );
}

/** Chooses the most selective SQLite index that still yields every row that matches the filter. */
function scanSource(filter: Uint32Array): ScanQuery['source'] {
  const { userData128, userData64, userData32 } = FilterWord;
  if (hasBit(filter, FilterBit.userData128) && !isZero(filter, userData128)) {
    return { kind: 'userData', bits: 128, value: toBigInt(filter, userData128) };
  }
  if (hasBit(filter, FilterBit.userData64) && u64At(filter, userData64) !== 0n) {
    return { kind: 'userData', bits: 64, value: u64At(filter, userData64) };
  }
  if (hasBit(filter, FilterBit.userData32) && filter[userData32] !== 0) {
    return { kind: 'userData', bits: 32, value: BigInt(filter[userData32]!) };
  }
  // SQLite may show a transfer as pending that has since been resolved, but never the reverse.
  if (filter[FilterWord.pendingState] === PendingState.pending) return { kind: 'pending' };
  return { kind: 'all' };
}
