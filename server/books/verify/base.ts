import { baseImageOf, basePartsOf } from '../../../ledger/audit/base.ts';
import { AuditError } from '../../../ledger/audit/error.ts';
import { SEALED_ACCOUNT_WORDS } from '../../../ledger/audit-layout.ts';
import type { AccountHandle } from '../../../ledger/handle.ts';
import { Horizon } from '../../../ledger/horizon.ts';
import {
  PendingState,
  TRANSFER_ROW_WORDS,
  TransferRowWord,
  TransferWord,
} from '../../../ledger/layout.ts';
import { isErased, matchesHash, noteEnd } from '../../../ledger/note.ts';
import { type BooksBase, KeptTotals } from '../../core/books/base.ts';
import { sequenceOfNote } from '../../core/books/notes.ts';
import { hasOwnId, isExpiry, isPendingTransfer, resolvesPending } from '../../core/books/row.ts';
import { SNAPSHOT_ROW_WORDS, SnapshotTable } from '../../core/books/snapshot.ts';
import { u64At } from '../../core/words.ts';
import { type BaseReader, keptEntries } from '../file/base.ts';
import { blockingRowsOf } from '../file/blocking-rows.ts';
import type { CheckedFile } from '../file/checked-file.ts';
import { tableOf } from '../file/checksums/tables.ts';
import { KeptReader } from '../read/kept-reader.ts';
import { RowReader } from '../read/row-reader.ts';
import type { VerifiedAccounts } from './accounts.ts';
import { rowName } from './chunk.ts';
import { differ, mustEqual } from './difference.ts';

/**
 * Verifies the summary that replaces archived rows (base) and the old rows that are exempt from
 * deletion, and starts `accounts` at the summary's balances. Rows waiting to be deleted are
 * ignored.
 */
export function checkBase(
  file: CheckedFile,
  reader: BaseReader,
  base: BooksBase,
  accounts: VerifiedAccounts,
): void {
  const { horizon } = base;
  const newest = reader.horizon ? new Horizon(reader.horizon).epoch : 0;
  if (newest < horizon.epoch)
    differ('archive', 'horizon', `epoch ${horizon.epoch} or later`, newest);
  try {
    for (const _ of basePartsOf(reader.stored(base)));
    let handle = 0;
    for (const states of baseImageOf(reader.stored(base)).states) {
      for (let at = 0; at < states.length; at += SEALED_ACCOUNT_WORDS, handle += 1) {
        mustEqual('base_part', `account ${handle}`, handle, accounts.find(states, at));
        accounts.startFrom(handle as AccountHandle, states, at, horizon.row);
      }
    }
  } catch (error) {
    if (!(error instanceof AuditError)) throw error;
    differ('base_part', '', 'all parts of the base', error.message);
  }
  const totals = new KeptTotals();
  const rowReader = new RowReader(file);
  let entries = 0;
  for (const { table, rows } of new KeptReader(file, base).chunks()) {
    totals.add(rows, SNAPSHOT_ROW_WORDS[table]!);
    if (table === SnapshotTable.keptNotes) checkNotes(rows);
    if (table === SnapshotTable.keptTransfers) entries += checkRows(file, rowReader, rows, horizon);
  }
  mustEqual('archive', 'number of kept rows, ids and notes', base.keptCount, totals.keptCount);
  mustEqual('archive', 'sum of kept rows, ids and notes', base.keptSum, totals.keptSum);
  for (const [timestamp] of tableOf(file.database, 'pending_unresolved').each<[bigint]>({
    end: [horizon.row],
  }))
    rowReader.transferAt(timestamp);
  const count = file.database.prepare('SELECT count(*) FROM kept_row WHERE timestamp <= ?');
  mustEqual('kept_row', 'number of rows', entries, count.pluck().get(horizon.row) as number);
}

/**
 * Checks that each old transfer that archiving exempts from deletion has its pending state and
 * index entries. Returns how many entries they have in kept_row, their index by account.
 */
function checkRows(
  file: CheckedFile,
  reader: RowReader,
  rows: Uint32Array,
  horizon: Horizon,
): number {
  for (let at = 0; at < rows.length; at += TRANSFER_ROW_WORDS) {
    const timestamp = u64At(rows, at + TransferRowWord.rowTimestamp);
    if (isPendingTransfer(rows, at) && reader.pendings.rowAt(timestamp) === null) {
      differ('pending_row', rowName(rows, at), 'the state of a pending transfer', 'no row');
    }
    checkResolved(reader, rows, at);
    if (!hasOwnId(rows, at) || reader.lookUp(rows.subarray(at, at + 4))[0] instanceof Uint32Array)
      continue;
    differ('transfer_id', rowName(rows, at), 'an entry', 'none');
  }
  const isBlock = file.database.prepare('SELECT 1 FROM blocking_row WHERE timestamp = ?');
  for (const timestamp of blockingRowsOf(rows)) {
    if (!isBlock.get(timestamp)) differ('blocking_row', `row ${timestamp}`, 'an entry', 'none');
  }
  const find = file.database.prepare('SELECT 1 FROM kept_row WHERE account = ? AND timestamp = ?');
  const entries = [...keptEntries(rows, horizon)];
  for (const entry of entries) {
    if (!find.get(...entry)) differ('kept_row', `row ${entry[1]}`, 'an entry', 'none');
  }
  return entries.length;
}

/**
 * If the row at `at` posts, voids or expires a pending transfer, checks that its state is not still
 * pending. With a stale state it could be resolved twice.
 */
function checkResolved(reader: RowReader, rows: Uint32Array, at: number): void {
  if (!isExpiry(rows, at) && !resolvesPending(rows, at)) return;
  const id = at + (isExpiry(rows, at) ? TransferWord.id : TransferWord.pendingId);
  const [hold] = reader.lookUp(rows.subarray(id, id + 4));
  if (hold instanceof Uint32Array && hold[TransferRowWord.pendingState] === PendingState.pending)
    differ('pending_row', `${rowName(hold, 0)} state`, 'resolved', 'pending');
}

function checkNotes(notes: Uint32Array): void {
  for (let at = 0; at < notes.length; at = noteEnd(notes, at)) {
    if (isErased(notes, at) || matchesHash(notes, at)) continue;
    differ('note_row', `row ${sequenceOfNote(notes, at)}`, 'the content of its hash', 'another');
  }
}
