import { closeSync, existsSync, openSync, readSync } from 'node:fs';
import Sqlite from 'better-sqlite3';
import { SLOT_COUNT, TRANSFER_ROW_WORDS, TransferRowWord } from '../../../ledger/layout.ts';
import { addSums } from '../../core/books/sum.ts';
import { EvenkeelError } from '../../core/error.ts';
import { u64At } from '../../core/words.ts';
import { BaseReader } from '../file/base.ts';
import { CheckedFile } from '../file/checked-file.ts';
import { BooksCorruption } from '../file/checksums/corruption-error.ts';
import { tablesOf } from '../file/checksums/tables.ts';
import { closing } from '../file/closing.ts';
import { isLocked, openToRead, PAGE_BYTES } from '../file/connection.ts';
import { type BooksMeta, hasSchema } from '../file/schema.ts';
import { convertTemporarily, needsConversion, withTempFiles } from '../upgrade/convert.ts';
import { readAnyMeta } from '../upgrade/old-schema.ts';
import { compareAccounts, countRows, loadAccounts } from './account-rows.ts';
import { checkBase } from './base.ts';
import { BlockingCheck } from './blocking-rows.ts';
import { rowChunks } from './chunk.ts';
import { CrossingCheck } from './crossings.ts';
import { type BooksMismatch, DifferenceError, differ, mustEqual } from './difference.ts';
import { checkEvents } from './events.ts';
import { HistoryCheck } from './history.ts';
import { checkFailedIds, IdCheck } from './ids.ts';
import { PendingCheck } from './pendings.ts';
import { BalanceReplay } from './replay.ts';
import { RequestedCheck } from './requested.ts';
import { RunCheck } from './runs.ts';
import { checkSeals } from './seals.ts';
import { checkSchema, checkStructure } from './structure.ts';
import { UserDataCheck } from './user-data.ts';

export type { BooksMismatch } from './difference.ts';

/**
 * Callback for the current step of a verification and its progress. `total` is 0 if it is unknown.
 */
export type OnProgress = (step: VerifyStep, done: number, total: number) => void;
export type VerifyStep = 'structure' | 'conversion' | 'accounts' | 'rows' | 'balances' | 'tables';

/**
 * The checks to run, so that two threads can share a file that nobody writes: `storage` covers SQLite's
 * structure and the checksums, and `contents` the agreement of the tables with the replayed transfers.
 */
export type VerifyScope = 'all' | 'storage' | 'contents';

export interface VerifyResult {
  readonly file: string;
  /** The unit that the file belongs to, or 0 if its `meta` row could not be read. */
  readonly unit: number;
  readonly index: number;
  readonly accounts: number;
  /**
   * Number of stored transfer rows that were verified, including internal ones such as expiries.
   * Archived ones don't count.
   */
  readonly rows: number;
  /** The first inconsistency found, or null if the file is intact. */
  readonly difference: BooksMismatch | null;
}

const FILE = 'file';
/** Page cache size for verification, needed because index pages are read in random order. */
const CACHE_KIB = 64 * 1_024;

/**
 * Verifies a unit's SQLite file: replays its transfers, starting from the balances after the
 * archived ones, and compares the result with the other tables up to the first difference. It reads
 * one consistent state, even while a server writes the file. Throws `books_foreign` for an unknown
 * format, and `books_unread` if the file can't be read. Neither means corruption.
 */
export function verifyBooks(
  path: string,
  onProgress: OnProgress,
  scope: VerifyScope = 'all',
): VerifyResult {
  const opened = open(path);
  if (!(opened instanceof CheckedFile)) return { ...NOTHING_SEEN, file: path, difference: opened };
  return closing(opened.database, () => verifyFile(opened, onProgress, scope));
}

function open(path: string): CheckedFile | BooksMismatch {
  try {
    return new CheckedFile(path, { open: (file) => withTempFiles(openToRead(file)) });
  } catch (error) {
    return differenceOf(path, error);
  }
}

/**
 * Verifies a unit's SQLite file by replaying its transfers and comparing all tables, up to the
 * first difference. It uses the caller's connection, which stays open.
 */
export function verifyFile(
  file: CheckedFile,
  onProgress: OnProgress,
  scope: VerifyScope = 'all',
): VerifyResult {
  const seen = { ...NOTHING_SEEN };
  let difference: BooksMismatch | null = null;
  try {
    file.database.pragma(`cache_size = -${CACHE_KIB}`);
    file.database.exec('BEGIN');
    verify(file, seen, onProgress, scope);
  } catch (error) {
    difference = differenceOf(file.file, error);
  } finally {
    if (file.database.inTransaction) file.database.exec('ROLLBACK');
  }
  return { ...seen, file: file.file, difference };
}

const NOTHING_SEEN = { unit: 0, index: 0, accounts: 0, rows: 0 };

function verify(
  file: CheckedFile,
  seen: { -readonly [K in keyof typeof NOTHING_SEEN]: number },
  onProgress: OnProgress,
  scope: VerifyScope,
): void {
  onProgress('structure', 0, 0);
  if (!hasSchema(file.database)) {
    throw new EvenkeelError('books_foreign', `${file.file} is empty: it holds no books`);
  }
  const meta = readAnyMeta(file.database);
  seen.unit = meta.unit;
  seen.index = meta.index;
  if (scope !== 'contents') checkStructure(file);
  if (needsConversion(file.database)) {
    convertTemporarily(file.database, ({ done, total }) => onProgress('conversion', done, total));
  } else checkSchema(file);
  if (scope !== 'storage')
    for (const { done, total } of checkContents(file, meta, onProgress, seen))
      onProgress('rows', done, total);
  if (scope !== 'contents') for (const _ of tablesOf(file.database).check());
}

/**
 * Checks a file's tables against each other by replaying its transfer rows, and yields progress in
 * rows. Throws the first difference.
 */
export function* checkContents(
  file: CheckedFile,
  meta: BooksMeta,
  onProgress: OnProgress = () => {},
  seen: { accounts: number; rows: number } = { ...NOTHING_SEEN },
): Generator<{ done: number; total: number }> {
  checkMeta(file, meta);
  const archive = new BaseReader(file.database);
  const { base, horizon: _ } = archive;
  const accounts = loadAccounts(file, (done) => onProgress('accounts', done, 0));
  seen.accounts = accounts.count;
  const runs = new RunCheck(file);
  const history = new HistoryCheck(accounts, runs);
  const crossings = new CrossingCheck(file);
  const replay = new BalanceReplay(accounts, history, crossings);
  if (base !== null) {
    checkBase(file, archive, base, accounts);
    countRows(file, accounts);
    for (const chunk of rowChunks(file)) replay.uncount(chunk);
  }
  const transferCount = meta.transferCount - (base?.transferCount ?? 0);
  const pendings = new PendingCheck(file);
  const blocking = new BlockingCheck(file);
  const requested = new RequestedCheck(file);
  let lastTimestamp = 0n;
  let rowSum = base?.rowSum ?? 0;
  for (const chunk of rowChunks(file)) {
    runs.sums.addRows(chunk.rows);
    pendings.check(chunk);
    blocking.check(chunk);
    requested.check(chunk);
    replay.play(chunk);
    const { rows } = chunk;
    rowSum = addSums(rowSum, chunk.sum);
    seen.rows += rows.length / TRANSFER_ROW_WORDS;
    lastTimestamp = u64At(rows, rows.length - TRANSFER_ROW_WORDS + TransferRowWord.rowTimestamp);
    yield { done: seen.rows, total: transferCount };
  }
  history.lookUpQueued();
  compareAccounts(file, accounts, (done) => onProgress('balances', done, accounts.count));
  mustEqual('meta', 'transfer_count', seen.rows, transferCount);
  if (lastTimestamp > meta.lastTimestamp) {
    differ('meta', 'last_timestamp', `at least ${lastTimestamp}`, meta.lastTimestamp);
  }
  onProgress('tables', 0, 0);
  if (!runs.matchRows) lookUpRows(file, runs);
  const burntSum = checkFailedIds(file, meta.burntCount);
  pendings.finish();
  blocking.finish();
  requested.finish(meta.requestedCount - (base?.requestedCount ?? 0));
  history.finish();
  crossings.finish(meta.decisionCount);
  checkSeals(file, meta.epoch);
  const events = checkEvents(file, meta, base, accounts);
  const sum = addSums(rowSum, requested.sum, history.sum, events);
  mustEqual('meta', 'row_sum', sum, meta.rowSum);
  mustEqual('meta', 'burnt_sum', burntSum, meta.burntSum);
}

/**
 * Looks up every transfer row in the indexes, to name the row whose entry is wrong. It takes longer
 * than all other checks, so it runs only after a mismatch.
 */
function lookUpRows(file: CheckedFile, runs: RunCheck): void {
  const checks = [new IdCheck(runs), new UserDataCheck(runs)];
  for (const chunk of rowChunks(file)) for (const check of checks) check.check(chunk);
  for (const check of checks) check.finish();
}

/**
 * Checks what the CRC-32 of the `meta` row doesn't cover: that it is the only row, and the length
 * of `slots`, the map from hash slots to units.
 */
function checkMeta(file: CheckedFile, { slots }: BooksMeta): void {
  const ids = file.database.prepare('SELECT id FROM meta').pluck().all();
  mustEqual('meta', 'id', '1', ids.join());
  if (slots !== null) mustEqual('meta', 'slots', SLOT_COUNT * 2, slots.byteLength);
}

/**
 * Converts an error that indicates corruption into a `BooksMismatch`. Throws for any other error, such
 * as a lock.
 */
function differenceOf(file: string, error: unknown): BooksMismatch {
  if (error instanceof DifferenceError) return error.difference;
  const { cause } = error as { cause?: unknown };
  for (const thrown of [error, cause]) {
    if (thrown instanceof Sqlite.SqliteError && !isCorrupt(file, thrown.code))
      throw unread(file, thrown);
  }
  if (error instanceof BooksCorruption) {
    return { table: error.table, row: '', expected: 'sound rows', found: error.text };
  }
  if (error instanceof EvenkeelError && error.code === 'books_rotten') {
    return { table: 'meta', row: '', expected: 'a row that fits its CRC-32', found: error.message };
  }
  if (error instanceof Sqlite.SqliteError) {
    const found = `${error.code}: ${error.message}`;
    return { table: FILE, row: '', expected: 'a file that SQLite can read', found };
  }
  throw error;
}

/**
 * Whether an SQLite error code means that the file is corrupt. False for other causes: a lock,
 * missing permissions or a failed disk.
 */
function isCorrupt(file: string, code: string): boolean {
  if (code === 'SQLITE_NOTADB') return wasDatabase(file);
  return /^SQLITE_(CORRUPT|ERROR|CONSTRAINT|MISMATCH|FORMAT|TOOBIG|RANGE)/.test(code);
}

/**
 * Whether a file that SQLite rejects was once a database, and is thus corrupt: its header still has
 * SQLite's magic string or our page size.
 */
function wasDatabase(file: string): boolean {
  const head = Buffer.alloc(18);
  const fd = openSync(file, 'r');
  readSync(fd, head);
  closeSync(fd);
  return (
    head.toString('latin1', 0, 16) === 'SQLite format 3\0' || head.readUInt16BE(16) === PAGE_BYTES
  );
}

function unread(file: string, error: Error & { readonly code: string }): EvenkeelError {
  const { code, message } = error;
  const todo = isLocked(error)
    ? 'another program has locked it: try again when that program has finished'
    : code === 'SQLITE_NOTADB'
      ? 'it is not an SQLite database'
      : /^SQLITE_(READONLY|CANTOPEN|PERM|AUTH)/.test(code)
        ? 'this user may not read the file, or may not write to its folder. SQLite needs both while no server has the file open: verify a copy'
        : 'the disk failed, or this machine is out of disk space or memory';
  const cause = existsSync(file) ? todo : 'it is missing';
  const text = `${file} was not verified, and nothing is known of its books: ${cause} (${code}: ${message})`;
  return new EvenkeelError('books_unread', text, { cause: error });
}
