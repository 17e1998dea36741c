import { CopyTable } from '../../core/books/copy.ts';
import { CopyTotals } from '../../core/books/copy-totals.ts';
import { NO_ROW_SUMS } from '../../core/books/sum.ts';
import { EvenkeelError } from '../../core/error.ts';
import { oldestFirst, readSpan } from '../file/account-blocks.ts';
import { BaseReader } from '../file/base.ts';
import { BooksDamage, CheckedFile } from '../file/checked-file.ts';
import { readEntries } from '../notes/references.ts';
import { compare, INDEXES, keyAfter } from '../runs/entries.ts';
import { RunReader } from '../runs/reader.ts';
import { EntrySums } from '../runs/sums.ts';
import { CopyReader } from './reader.ts';

const ENTRIES_AT_ONCE = 16_384;
const NO_ROWS = {
  transferCount: 0,
  requestedCount: 0,
  eventCount: 0,
  lastRowTimestamp: 0n,
  ...NO_ROW_SUMS,
};

/**
 * Reads the books as a snapshot does, and checks them as its receiver would, but keeps nothing. It
 * then compares the indexes with the rows. Unlike `verify-books` it holds no state of the file for
 * long, so it may take days while the books are written. Each step yields whether a pause may follow.
 */
export function* checkBooks(path: string, partRows: number): Generator<boolean> {
  const file = new CheckedFile(path);
  const archive = new BaseReader(file.database);
  const after = archive.row;
  const epoch = archive.base?.horizon.epoch;
  try {
    const sums = new EntrySums();
    const upTo = yield* checkRows(path, partRows, sums);
    checkBalanceBlocks(file);
    yield* checkIndexes(file, sums, after, upTo);
  } catch (error) {
    if (archive.base?.horizon.epoch === epoch) throw error;
    throw new EvenkeelError('copy_failed', 'more rows were archived meanwhile');
  } finally {
    file.database.close();
  }
}

/** False if an error of reading the books says nothing about them, as a lock or a lack of memory. */
export function isCorruption(error: Error): boolean {
  if (error instanceof BooksDamage)
    return error.cause === undefined || isCorruption(error.cause as Error);
  const { code = '' } = error as { code?: string };
  return /^(books_rotten|copy_differs|SQLITE_(CORRUPT|NOTADB|IOERR_(SHORT_)?READ))/.test(code);
}

/** Gives the timestamp of the last row. */
function* checkRows(path: string, partRows: number, sums: EntrySums): Generator<boolean, bigint> {
  const totals = new CopyTotals(NO_ROWS);
  for (let have = null; ; ) {
    const reader: CopyReader = new CopyReader(path, have, partRows);
    const { state, isPart } = reader.offer;
    try {
      for (const chunk of reader.chunks()) {
        totals.add(chunk);
        if (chunk.table === CopyTable.transfers) sums.addRows(chunk.rows);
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

/** A snapshot reads only the newest balances of each account. */
function checkBalanceBlocks(file: CheckedFile): void {
  const { database } = file;
  const read = database.transaction(() => {
    for (const _ of oldestFirst(database, readSpan(database)));
  });
  file.reading('account_block', read);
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
    // Ascending ids that are booked meanwhile must not keep the check going.
    const spans = file.reading('run_list', () => runs.reading(() => runs.spans(index)));
    const isLeft = (key: Uint32Array): boolean =>
      spans.some(({ last }) => compare(key, 0, last, 0, index.keyWords) <= 0);
    for (let start: Uint32Array = new Uint32Array(index.keyWords); isLeft(start); yield true) {
      const read = () => runs.reading(() => runs.from(index, start, ENTRIES_AT_ONCE));
      const entries = file.reading(index.name, read);
      if (entries.length === 0) break;
      sums.takeEntries(index, entries, after, upTo);
      start = keyAfter(entries.subarray(-index.entryWords).subarray(0, index.keyWords));
    }
    if (!sums.agrees(index)) throw file.damage(index.name, 'its entries are not those of the rows');
  }
  const parts = () => database.prepare('SELECT number FROM note_part').pluck().all() as number[];
  for (const part of file.reading('note_part', parts)) {
    file.reading('note_reference', () => readEntries(database, part));
    yield true;
  }
}
