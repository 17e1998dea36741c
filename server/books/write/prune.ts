/**
 * Archiving has 2 stages. First a separate thread computes the summary that replaces the archived
 * rows (base), and one commit makes it current. Those rows are then obsolete, except where a
 * retention rule keeps them, and this file deletes them in short transactions between the unit's
 * commits. SQLite reuses the pages, so the file stops growing but does not shrink.
 * No progress is stored: after a crash the work restarts, and finds less to do. storage/archiver.ts
 * drives both stages.
 */

import type { Database } from 'better-sqlite3';
import { invariant } from '../../../ledger/invariant.ts';
import {
  FAILED_ID_ROW_WORDS,
  FailedIdRowWord,
  TRANSFER_ROW_WORDS,
  TransferRowWord,
} from '../../../ledger/layout.ts';
import { writeU64 } from '../../../ledger/words.ts';
import type { BooksBase } from '../../core/books/base.ts';
import { filterRows } from '../../core/books/row.ts';
import { burntSum, subtractSum } from '../../core/books/sum.ts';
import { concat, u64At } from '../../core/words.ts';
import { BaseReader, putPruned } from '../file/base.ts';
import type { CheckedFile } from '../file/checked-file.ts';
import { BooksCorruption } from '../file/checksums/corruption-error.ts';
import type { TableName } from '../file/checksums/layouts.ts';
import type { KeyRange, TableKey } from '../file/checksums/table.ts';
import { tableOf } from '../file/checksums/tables.ts';
import { idWords } from '../file/columns.ts';
import { readMeta, writeMeta } from '../file/schema.ts';
import { unpackStored } from '../file/stored-row.ts';
import { deleteNotes } from '../notes/delete.ts';
import { KeptReader } from '../read/kept-reader.ts';
import { StoredRows } from '../read/stored-rows.ts';
import { HISTORY, IDS, INDEXES, timestampOf } from '../runs/entries.ts';
import type { WriteSizes } from '../runs/sizes.ts';
import { RunWriter } from '../runs/writer.ts';
import { insertBlocks } from './bulk-transfers.ts';

type Steps = Generator<void>;

interface TableWalk {
  readonly database: Database;
  readonly stepRows: number;
}

/**
 * Deletes the archived rows that the summary `base` replaces, in small steps. Run each step in its
 * own transaction of `database`. `file` is a second connection, which reads the committed state.
 */
export function* pruneSteps(
  database: Database,
  file: CheckedFile,
  base: BooksBase,
  sizes: WriteSizes,
): Steps {
  const walk = { database, stepRows: sizes.pruneRows };
  const { horizon } = base;
  const kept = new KeptReader(file, base);
  for (const notes of kept.notes()) yield deleteNotes(database, notes, kept.hasNote.bind(kept));
  yield* pruneRows(database, kept, horizon.row, sizes.pruneBlocks);
  // The remaining tables refer to transfer rows. An entry is deleted if its row is.
  const stored = new StoredRows(file);
  const isGone = (timestamp: bigint): boolean => timestamp <= horizon.row && !stored.at(timestamp);
  const behind = { end: [horizon.row] };
  for (const table of ['blocking_row', 'pending_row', 'requested_row'] as const) {
    yield* pruneTable(walk, table, behind, ([time]) => isGone(time as bigint));
  }
  yield* pruneTable(walk, 'event', { end: [base.eventCount] }, () => true);
  const ofOthers = { start: [1, 0, 0], end: [horizon.epoch, -1, 0] };
  yield* pruneTable(walk, 'base_part', ofOthers, () => true);
  const isIdGone = (id: Uint32Array, at: number, timestamp: bigint): boolean =>
    !kept.hasId(id, at) && isGone(timestamp);
  yield* pruneFailedIds(walk, isIdGone);
  for (const index of INDEXES) {
    const stays = (entries: Uint32Array, at: number): boolean => {
      const timestamp = timestampOf(index, entries, at);
      if (index === HISTORY) return timestamp > horizon.row;
      if (index !== IDS) return !isGone(timestamp);
      return (
        timestamp > horizon.row || !isIdGone(entries.slice(at, at + 4).reverse(), 0, timestamp)
      );
    };
    for (let isMore = true; isMore; yield) {
      const runs = new RunWriter(database, sizes);
      isMore = runs.prune(index, horizon, stays);
      runs.save(readMeta(database).transferCount);
    }
  }
  const current = new BaseReader(database).base?.horizon.epoch;
  invariant(current === horizon.epoch, 'the base was replaced while it was pruned');
  putPruned(database, horizon.epoch);
}

function* pruneRows(database: Database, kept: KeptReader, last: bigint, stepBlocks: number): Steps {
  const table = tableOf(database, 'transfer_row');
  for (let after = 0n; after < last; yield) {
    const values = table.rows<[bigint, Buffer]>({ after: [after], limit: stepBlocks });
    if (values.length === 0) return;
    const all = concat(values.map(([key, value]) => rowsOf(database, key, value)));
    const rows = filterRows(all, TRANSFER_ROW_WORDS, (at) => kept.hasRow(all, at));
    const through = u64At(all, all.length - TRANSFER_ROW_WORDS + TransferRowWord.rowTimestamp);
    if (rows.length < all.length) {
      const changes = table.delete([after + 1n], [through]);
      invariant(changes === values.length, 'deleted and read blocks differ in number');
      invariant(
        countAfter(rows, last) === countAfter(all, last),
        'a row after the horizon is pruned',
      );
      insertBlocks(database, rows);
    }
    after = through;
  }
}

function countAfter(rows: Uint32Array, timestamp: bigint): number {
  const isAfter = (at: number) => u64At(rows, at + TransferRowWord.rowTimestamp) > timestamp;
  return filterRows(rows, TRANSFER_ROW_WORDS, isAfter).length / TRANSFER_ROW_WORDS;
}

function rowsOf(database: Database, key: bigint, value: Uint8Array): Uint32Array {
  const block = unpackStored(key, value);
  if (block === null)
    throw new BooksCorruption(database.name, 'transfer_row', `row ${key} fails its CRC-32`);
  return block.rows;
}

/**
 * Scans a key range of a table, and deletes the rows for which `isGone` is true. Yields after every
 * `stepRows` rows.
 */
function* pruneTable(
  { database, stepRows }: TableWalk,
  name: TableName,
  range: KeyRange,
  isGone: (columns: unknown[]) => boolean,
): Steps {
  const table = tableOf(database, name);
  for (let after: TableKey | undefined; ; yield) {
    const rows = table.rows({ ...range, after, limit: stepRows });
    for (const row of rows) if (isGone(row)) table.delete(row);
    if (rows.length < stepRows) return yield;
    after = rows.at(-1);
  }
}

type IsIdGone = (id: Uint32Array, at: number, timestamp: bigint) => boolean;

/**
 * Deletes the tombstones of failed transfer ids for which `isIdGone` is true. Each step subtracts
 * them from the count and checksum in the table `meta`.
 */
function* pruneFailedIds(walk: TableWalk, isIdGone: IsIdGone): Steps {
  const { database } = walk;
  const failed: Uint32Array[] = [];
  const isGone = ([key, timestamp]: unknown[]): boolean => {
    const row = new Uint32Array(FAILED_ID_ROW_WORDS);
    row.set(idWords(key as Uint8Array));
    if (!isIdGone(row, FailedIdRowWord.id, timestamp as bigint)) return false;
    writeU64(row, FailedIdRowWord.timestamp, timestamp as bigint);
    failed.push(row);
    return true;
  };
  for (const _ of pruneTable(walk, 'transfer_id', {}, isGone)) {
    const meta = readMeta(database);
    const burntCount = meta.burntCount - failed.length;
    invariant(burntCount >= 0, 'more failed ids are deleted than the books count');
    const sum = subtractSum(meta.burntSum, burntSum(concat(failed.splice(0))));
    yield writeMeta(database, { ...meta, burntCount, burntSum: sum });
  }
}
