import { wordsOf } from '../../../ledger/words.ts';
import { SnapshotTable } from '../../core/books/snapshot.ts';
import { SnapshotTotals } from '../../core/books/snapshot-totals.ts';
import { NO_ROW_SUMS } from '../../core/books/sum.ts';
import { EvenkeelError } from '../../core/error.ts';
import { BaseReader } from '../file/base.ts';
import { CheckedFile } from '../file/checked-file.ts';
import { tablesOf } from '../file/checksums/tables.ts';
import { modelObjects, objectsOf } from '../file/schema-objects.ts';
import { probeAccount } from '../read/image-reader.ts';
import { compare, INDEXES, keyAfter } from '../runs/entries.ts';
import { RunReader } from '../runs/reader.ts';
import { EntrySums } from '../runs/sums.ts';
import { SnapshotReader } from './reader.ts';

const ENTRIES_AT_ONCE = 16_384;
const NO_ROWS = {
  transferCount: 0,
  requestedCount: 0,
  eventCount: 0,
  lastRowTimestamp: 0n,
  ...NO_ROW_SUMS,
};

/**
 * The background corruption check of a unit's SQLite file. It verifies all tables against their
 * Merkle trees, reads a snapshot and checks its sums as a receiver would, and compares the LSM
 * indexes with the rows.
 * Unlike `verify-books`, it holds no long transaction, so it may run for days while the file is
 * written. Each step yields whether the caller may pause, which is false while a transaction is
 * open.
 */
export function* checkBooks(path: string, partRows: number): Generator<boolean> {
  const file = new CheckedFile(path);
  try {
    for (const [name, sql] of objectsOf(file.database)) {
      // Objects that an operator has added are harmless.
      if ((modelObjects().get(name) ?? sql) !== sql)
        throw file.corrupt('sqlite_schema', `${name} has changed`);
    }
    for (const _ of tablesOf(file.database).check()) yield true;
    yield* checkAccountIds(file);
    yield* checkSums(file, partRows);
  } finally {
    file.database.close();
  }
}

/** Checks that SQLite's index of account ids, which has no Merkle tree, finds every account. */
function* checkAccountIds(file: CheckedFile): Generator<boolean> {
  const tables = tablesOf(file.database);
  for (const rows of tables.get('account_row').pages<[bigint, Buffer]>()) {
    const areFound = () => rows.every(([, row]) => probeAccount(file, wordsOf(row)) !== null);
    if (!tables.atomically(areFound))
      throw file.corrupt('account_row', 'its index lacks an account');
    yield true;
  }
}

function* checkSums(file: CheckedFile, partRows: number): Generator<boolean> {
  const archive = new BaseReader(file.database);
  const after = archive.row;
  const epoch = archive.base?.horizon.epoch;
  try {
    const sums = new EntrySums();
    const upTo = yield* checkRows(file.file, partRows, sums);
    yield* checkIndexes(file, sums, after, upTo);
  } catch (error) {
    if (archive.base?.horizon.epoch === epoch) throw error;
    throw new EvenkeelError('copy_failed', 'more rows were archived meanwhile');
  }
}

/**
 * Reads the file in the chunks of a snapshot, and verifies its row counts and checksums as a
 * receiver would. Adds its transfers to `sums`, for a later comparison with the indexes. Returns
 * the last transfer's booking time.
 */
function* checkRows(path: string, partRows: number, sums: EntrySums): Generator<boolean, bigint> {
  const totals = new SnapshotTotals(NO_ROWS);
  for (let have = null; ;) {
    const reader: SnapshotReader = new SnapshotReader(path, have, partRows);
    const { state, isPart } = reader.offer;
    try {
      for (const chunk of reader.chunks()) {
        totals.add(chunk);
        if (chunk.table === SnapshotTable.transfers) sums.addRows(chunk.rows);
        yield isPart;
      }
    } finally {
      reader.close();
    }
    have = { ...state, ...totals.rows };
    if (isPart) continue;
    totals.finish(state);
    return state.lastRowTimestamp;
  }
}

function* checkIndexes(
  file: CheckedFile,
  sums: EntrySums,
  after: bigint,
  upTo: bigint,
): Generator<boolean> {
  const { database } = file;
  const runs = new RunReader(database);
  for (const index of INDEXES) {
    // Fix the end of the scan now, or newly booked ascending ids would keep it going.
    const spans = file.reading('run_list', () => runs.reading(() => runs.spans(index)));
    const isLeft = (key: Uint32Array): boolean =>
      spans.some(({ last }) => compare(key, 0, last, 0, index.keyWords) <= 0);
    for (let start: Uint32Array = new Uint32Array(index.keyWords); isLeft(start); yield true) {
      const read = () => runs.reading(() => runs.from(index, start, ENTRIES_AT_ONCE));
      const entries = file.reading(index.name, read);
      if (entries.length === 0) break;
      sums.subtract(index, entries, after, upTo);
      start = keyAfter(entries.subarray(-index.entryWords).subarray(0, index.keyWords));
    }
    if (!sums.agrees(index))
      throw file.corrupt(index.name, 'its entries are not those of the rows');
  }
}
