import type { Database } from 'better-sqlite3';
import { isBlocking } from '../../../ledger/block.ts';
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
} from '../../../ledger/layout.ts';
import { equal } from '../../../ledger/u128.ts';
import { concat, wordsOf } from '../../../ledger/words.ts';
import type { BooksImage } from '../../../ledger/write-batch.ts';
import { BaseReader } from '../file/base.ts';
import { readBlockingRows } from '../file/blocking-rows.ts';
import type { CheckedFile } from '../file/checked-file.ts';
import type { TableName } from '../file/checksums/layouts.ts';
import { prepared } from '../file/checksums/prepared.ts';
import { tableOf, tablesOf } from '../file/checksums/tables.ts';
import { idBlob } from '../file/columns.ts';
import { crc32OfWords } from '../file/crc32.ts';
import { unpackDeltas } from '../file/delta-block.ts';
import { readMeta } from '../file/schema.ts';
import { IdReader } from './id-reader.ts';
import { CHUNK_ACCOUNTS, NewestBalances } from './newest-balances.ts';
import type { RowReader } from './row-reader.ts';

/**
 * Reads the state from which a unit's state machine starts. Accounts and timeouts are read lazily,
 * and throw if `indexNow` (the file's current log index) shows a commit in between.
 */
export function readImage(file: CheckedFile, rows: RowReader, indexNow: () => number): BooksImage {
  const read = (): BooksImage => {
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
      opened: readSmallTable(file, 'opened', OPEN_ROW_WORDS),
      decisions: readSmallTable(file, 'decision', DECISION_ROW_WORDS),
      channels: readSmallTable(file, 'channel', CHANNEL_ROW_WORDS),
      seals: readSeals(file),
      maxTransferId: new IdReader(file).greatest(),
      lastRowTimestamp: readLastRowTimestamp(file),
      accountCount: countAccounts(file.database),
      accounts: readAccounts(file, () => assertIndex('accounts')),
      timeouts: rows.pendings.timeouts(() => assertIndex('timeouts')),
      blocks: readStandingBlocks(file, rows),
    };
  };
  return file.reading('meta', () => tablesOf(file.database).atomically(read));
}

function readStandingBlocks(file: CheckedFile, rows: RowReader): Uint32Array[] {
  const timestamps = file.reading('blocking_row', () =>
    readBlockingRows(file.database, 'standing'),
  );
  return timestamps.map((timestamp) => {
    const row = rows.transferAt(timestamp);
    if (isBlocking(row) && row[TransferRowWord.pendingState] === PendingState.pending) return row;
    throw file.corrupt('blocking_row', `an entry leads to row ${timestamp}, which is not a block`);
  });
}

export function countAccounts(database: Database): number {
  return Number(tableOf(database, 'account_row').last()?.[0] ?? 0);
}

/**
 * Looks up an account's stored row through SQLite's index of ids. The row is verified, but the
 * index has no Merkle tree, which would slow down account creation. So null does not prove that the
 * account is absent.
 */
export function probeAccount(
  file: CheckedFile,
  id: Uint32Array,
): { readonly handle: number; readonly row: Uint32Array } | null {
  const find = prepared(file.database, 'SELECT rowid FROM account_row WHERE id = ?').pluck();
  const rowid = find.get(idBlob(id, 0)) as number | undefined;
  if (rowid === undefined) return null;
  const stored = tableOf(file.database, 'account_row').get<[bigint, Buffer]>(rowid);
  const row = stored && wordsOf(stored[1]);
  if (row && equal(row, 0, id, 0)) return { handle: rowid - 1, row };
  throw file.corrupt('account_row', 'its index leads to another account');
}

/**
 * Returns the handle (index within the unit) of an account, or null if it doesn't exist. A miss
 * scans all accounts, because the index of ids is unverified.
 */
export function findHandle(file: CheckedFile, id: Uint32Array): number | null {
  return tablesOf(file.database).atomically(() => {
    const found = probeAccount(file, id);
    if (found !== null) return found.handle;
    for (const rows of readAccounts(file, () => {})) {
      for (let at = 0; at < rows.length; at += ACCOUNT_ROW_WORDS)
        if (equal(rows, at, id, 0)) throw file.corrupt('account_row', 'its index lacks an account');
    }
    return null;
  });
}

export function* readAccounts(file: CheckedFile, assertIndex: () => void): Generator<Uint32Array> {
  const table = tableOf(file.database, 'account_row');
  const begin = file.database.transaction(() => {
    const total = countAccounts(file.database);
    return { total, balances: new NewestBalances(file, total) };
  });
  const { total, balances } = file.reading('account_row', begin);
  for (let from = 0; from < total; from += CHUNK_ACCOUNTS) {
    const to = Math.min(total, from + CHUNK_ACCOUNTS);
    const read = () => table.joined({ after: [from], end: [to] }, () => ACCOUNT_ROW_WORDS);
    const stored = file.reading('account_row', read);
    assertIndex();
    if (stored.length !== (to - from) * ACCOUNT_ROW_WORDS) {
      throw file.corrupt('account_row', `rows are missing between ${from + 1} and ${to}`);
    }
    const rows = checkAccounts(file, stored, from);
    balances.applyTo(rows);
    assertIndex();
    yield rows;
  }
}

/**
 * Verifies and restores stored account rows, and returns `rows`. On disk, the field for the
 * account's index (handle) holds the row's CRC-32, because the index follows from the row's
 * position.
 */
function checkAccounts(file: CheckedFile, rows: Uint32Array, firstHandle: number): Uint32Array {
  let handle = firstHandle;
  for (let at = 0; at < rows.length; at += ACCOUNT_ROW_WORDS) {
    const crc = rows[at + AccountRowWord.handle];
    rows[at + AccountRowWord.handle] = handle;
    if (crc32OfWords(rows, at, ACCOUNT_ROW_WORDS) !== crc) {
      throw file.corrupt('account_row', `row ${handle + 1} fails its CRC-32`);
    }
    handle += 1;
  }
  return rows;
}

/**
 * Returns all rows of a table that is small enough to load whole, such as the cross-unit transfers
 * in flight, decoded and in key order.
 */
export function readSmallTable(file: CheckedFile, table: TableName, rowWords: number): Uint32Array {
  const stored = file.reading(table, () => tableOf(file.database, table).rows());
  const blocks = stored.map((columns, position) => {
    const rows = unpackDeltas(columns.at(-1) as Uint8Array, rowWords);
    if (rows === null) throw file.corrupt(table, `row ${position + 1} by key fails its CRC-32`);
    return rows;
  });
  return concat(blocks);
}

/**
 * Returns all stored rows of the unit's balance snapshots (seals). Throws unless the newest has the
 * snapshot number that the table `meta` records. A missing older one is detected later, as a break
 * in their chain.
 */
export function readSeals(file: CheckedFile): Uint32Array {
  const rows = readSmallTable(file, 'seal', SEAL_ROW_WORDS);
  const newest = rows.at(SealRowWord.epoch - SEAL_ROW_WORDS) ?? 0;
  const { epoch } = readMeta(file.database);
  if (newest === epoch) return rows;
  throw file.corrupt('seal', `the newest is of epoch ${newest}, not ${epoch}`);
}

export function readLastRowTimestamp(file: Pick<CheckedFile, 'database' | 'reading'>): bigint {
  const last = file.reading('transfer_row', () =>
    tableOf(file.database, 'transfer_row').last<[bigint]>(),
  );
  const [stored, base] = [last?.[0] ?? 0n, new BaseReader(file.database).row];
  return stored > base ? stored : base;
}
