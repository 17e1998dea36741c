import { isBlocking } from '../../../ledger/block.ts';
import type { BooksImage } from '../../../ledger/fold.ts';
import {
  ACCOUNT_ROW_WORDS,
  AccountRowWord,
  CHANNEL_ROW_WORDS,
  DECISION_ROW_WORDS,
  OPEN_ROW_WORDS,
  PendingState,
  SEAL_ROW_WORDS,
  SealRowWord,
  TransferRowWord,
  WORD_BYTES,
} from '../../../ledger/layout.ts';
import { joinRows } from '../../../ledger/state/seals.ts';
import { BaseReader } from '../file/base.ts';
import { readBlockingRows } from '../file/blocking-rows.ts';
import type { CheckedFile } from '../file/checked-file.ts';
import { crc32OfWords } from '../file/crc32.ts';
import { unpackDeltas } from '../file/delta-block.ts';
import { readMeta } from '../file/schema.ts';
import { wordsOf } from '../file/with-crc.ts';
import { IdReader } from './id-reader.ts';
import { NewestBalances, PIECE_ROWS } from './newest-balances.ts';
import type { RowReader } from './row-reader.ts';

/** CAST and group_concat join blobs without looking at them, so a whole piece is one value. */
const ACCOUNT_PIECE = `SELECT CAST(group_concat(row, '') AS BLOB) FROM
  (SELECT row FROM account_row WHERE rowid > ? AND rowid <= ? ORDER BY rowid)`;

/**
 * Reads everything that a machine starts from. `indexNow` tells whether a commit has come in
 * between.
 */
export function readImage(file: CheckedFile, rows: RowReader, indexNow: () => number): BooksImage {
  const read = file.database.transaction(() => {
    const meta = readMeta(file.database);
    const { unit, index, term, lastTimestamp, digest, ruleVersion } = meta;
    const { transferCount, eventCount, keyGeneration, membership, slots } = meta;
    const assertIndex = (what: string): void => {
      if (indexNow() !== index) {
        throw new Error(`${file.file}: a commit came before all ${what} were loaded`);
      }
    };
    return {
      unit,
      index,
      term,
      lastTimestamp,
      digest,
      ruleVersion,
      transferCount,
      eventCount,
      keyGeneration,
      horizon: rows.archive.horizon,
      membership: membership && new Uint8Array(membership),
      slots: slots ? new Uint16Array(new Uint8Array(slots).buffer) : null,
      opened: readSmallTable(file, 'opened', 'far_unit, sequence', OPEN_ROW_WORDS),
      decisions: readSmallTable(file, 'decision', 'home_unit, sequence', DECISION_ROW_WORDS),
      channels: readSmallTable(file, 'channel', 'other_unit', CHANNEL_ROW_WORDS),
      seals: readSeals(file),
      maxTransferId: new IdReader(file).greatest(),
      lastRowTimestamp: readLastRowTimestamp(file),
      accountCount: countAccounts(file),
      accounts: readAccounts(file, () => assertIndex('accounts')),
      timeouts: rows.pendings.timeouts(() => assertIndex('timeouts')),
      blocks: readStandingBlocks(file, rows),
    };
  });
  return file.reading('meta', read);
}

function readStandingBlocks(file: CheckedFile, rows: RowReader): Uint32Array[] {
  const timestamps = file.reading('blocking_row', () =>
    readBlockingRows(file.database, 'standing'),
  );
  return timestamps.map((timestamp) => {
    const row = rows.transferAt(timestamp);
    if (isBlocking(row) && row[TransferRowWord.pendingState] === PendingState.pending) return row;
    throw file.damage('blocking_row', `an entry leads to row ${timestamp}, which is no block`);
  });
}

function countAccounts(file: CheckedFile): number {
  const count = file.database.prepare('SELECT coalesce(max(rowid), 0) FROM account_row').pluck();
  return file.reading('account_row', () => count.get() as number);
}

export function* readAccounts(file: CheckedFile, assertIndex: () => void): Generator<Uint32Array> {
  const piece = file.database.prepare(ACCOUNT_PIECE).pluck();
  const begin = file.database.transaction(() => {
    const total = countAccounts(file);
    return { total, balances: new NewestBalances(file, total) };
  });
  const { total, balances } = file.reading('account_row', begin);
  for (let from = 0; from < total; from += PIECE_ROWS) {
    const to = Math.min(total, from + PIECE_ROWS);
    const blob = file.reading('account_row', () => piece.get(from, to) as Uint8Array | null);
    assertIndex();
    if (blob?.byteLength !== (to - from) * ACCOUNT_ROW_WORDS * WORD_BYTES) {
      throw file.damage('account_row', `rows are missing between ${from + 1} and ${to}`);
    }
    const rows = checkAccounts(file, wordsOf(blob), from);
    balances.applyTo(rows);
    assertIndex();
    yield rows;
  }
}

/** The stored row has its CRC-32 in the word of the handle. This puts the handle back. */
function checkAccounts(file: CheckedFile, rows: Uint32Array, firstHandle: number): Uint32Array {
  let handle = firstHandle;
  for (let at = 0; at < rows.length; at += ACCOUNT_ROW_WORDS) {
    const crc = rows[at + AccountRowWord.handle];
    rows[at + AccountRowWord.handle] = handle;
    if (crc32OfWords(rows, at, ACCOUNT_ROW_WORDS) !== crc) {
      throw file.damage('account_row', `row ${handle + 1} fails its CRC-32`);
    }
    handle += 1;
  }
  return rows;
}

/** Gives all rows of a small table in the order of its key. */
export function readSmallTable(
  file: CheckedFile,
  table: string,
  key: string,
  rowWords: number,
): Uint32Array {
  const sql = `SELECT row FROM ${table} ORDER BY ${key}`;
  const blobs = file.reading(table, () => file.database.prepare(sql).pluck().all());
  const blocks = blobs.map((blob, position) => {
    const rows = unpackDeltas(blob as Uint8Array, rowWords);
    if (rows === null) throw file.damage(table, `row ${position + 1} by key fails its CRC-32`);
    return rows;
  });
  return joinRows(blocks);
}

/**
 * The newest seal must be there, for `meta` knows its epoch. A missing older one shows in the chain
 * of seals.
 */
export function readSeals(file: CheckedFile): Uint32Array {
  const rows = readSmallTable(file, 'seal', 'epoch, part', SEAL_ROW_WORDS);
  const newest = rows.at(SealRowWord.epoch - SEAL_ROW_WORDS) ?? 0;
  const { epoch } = readMeta(file.database);
  if (newest === epoch) return rows;
  throw file.damage('seal', `the newest is of epoch ${newest}, not ${epoch}`);
}

export function readLastRowTimestamp(file: Pick<CheckedFile, 'database' | 'reading'>): bigint {
  const last = file.database.prepare('SELECT max(timestamp) FROM transfer_row').pluck();
  const timestamp = file.reading('transfer_row', () => last.safeIntegers().get());
  const [stored, base] = [(timestamp as bigint | null) ?? 0n, new BaseReader(file.database).row];
  return stored > base ? stored : base;
}
