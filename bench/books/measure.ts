import { statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { parseArgs } from 'node:util';
import { AUDIT_RECORD_WORDS } from '../../ledger/audit-layout.ts';
import { FoldMaker } from '../../server/core/books/books.fixture.ts';
import { booksFile } from '../../server/node/books/file/connection.ts';
import { AuditReader } from '../../server/node/books/read/audit-reader.ts';
import type { SqliteBooks } from '../../server/node/books/storage/sqlite-books.ts';
import { verifyBooks } from '../../server/node/books/verify/verify.ts';
import { timed } from '../runner/timings.ts';
import { measureCopy } from './measure-copy.ts';
import { measureFilter } from './measure-filter.ts';
import { timedCommit, UNIT, withScratchBooks } from './scratch-books.ts';

// How fast the books take transfers, from posting a fold to its `done`, and give accounts back:
//   node bench/books/measure.ts --transfers 2000000 --fold 100000 --random-ids
// and then how a filter of old ids is filled from them, and what it costs and settles:
//   node bench/books/measure.ts --transfers 1000000 --copy
//   node bench/books/measure.ts --transfers 20000000 --random-ids --filter-mib 64

const { values } = parseArgs({
  options: {
    transfers: { type: 'string', default: '2000000' },
    fold: { type: 'string', default: '100000' },
    accounts: { type: 'string', default: '10000' },
    'random-ids': { type: 'boolean', default: false },
    /** Takes pending transfers, posts, crossings and user data too. */
    mixed: { type: 'boolean', default: false },
    'filter-mib': { type: 'string' },
    /** Copies the books to others that have the accounts alone. */
    copy: { type: 'boolean', default: false },
    verify: { type: 'boolean', default: false },
    /** Measures how fast the records of the audit log are read. */
    audit: { type: 'boolean', default: false },
    folder: { type: 'string', default: tmpdir() },
  },
});
const transfers = Number(values.transfers);
const perFold = Number(values.fold);
const accounts = Number(values.accounts);

const AUDIT_RECORDS = 8_192;
const ACCOUNTS_A_FOLD = 200_000;

await withScratchBooks(values.folder, measure);

async function measure(books: SqliteBooks, folder: string): Promise<void> {
  const maker = newMaker();
  const createMs = await createAccounts(books, maker);
  const emptyBytes = fileBytes(folder);
  let commitMs = 0;
  const cpuBefore = process.cpuUsage();
  let makeCpuUs = 0;
  for (let made = 0; made < transfers; made += perFold) {
    const cpu = process.cpuUsage();
    const fold = maker.next({ transfers: Math.min(perFold, transfers - made) });
    makeCpuUs += cpuUs(cpu);
    commitMs += await timedCommit(books, fold);
  }
  const usPerRow = (cpuUs(cpuBefore) - makeCpuUs) / transfers;
  console.log(`${accounts} accounts created in ${createMs.toFixed(0)} ms`);
  console.log(
    `${Math.round(transfers / commitMs)} k transfer rows/s, ${usPerRow.toFixed(2)} us of CPU a row`,
  );
  console.log(`load: ${(await timed(() => load(books))).ms.toFixed(0)} ms`);
  const filterMib = values['filter-mib'];
  if (filterMib !== undefined) measureFilter(books, Number(filterMib) * 2 ** 20);
  if (values.copy) {
    await withScratchBooks(folder, async (target) => {
      await createAccounts(target, newMaker());
      await measureCopy(books, target);
    });
  }
  books.close();
  await books.closed;
  console.log(
    `${((fileBytes(folder) - emptyBytes) / transfers).toFixed(1)} bytes a transfer on disk`,
  );
  if (values.verify) await measureVerify(folder);
  if (values.audit) measureAudit(folder);
}

function measureAudit(folder: string): void {
  const reader = new AuditReader(booksFile(folder, UNIT));
  const cpu = process.cpuUsage();
  let records = 0;
  for (let cursor = { row: 0n, event: 0 }; ; ) {
    const batch = reader.read(cursor, AUDIT_RECORDS);
    if (batch.records.length === 0) break;
    records += batch.records.length / AUDIT_RECORD_WORDS;
    cursor = batch.cursor;
  }
  reader.close();
  console.log(`audit records read with ${(cpuUs(cpu) / records).toFixed(2)} us of CPU each`);
}

async function measureVerify(folder: string): Promise<void> {
  const { result, seconds } = await timed(() => verifyBooks(booksFile(folder, UNIT), () => {}));
  const { rows, difference } = result;
  const rate = (rows / seconds / 1_000).toFixed(0);
  const mib = process.memoryUsage().rss / 2 ** 20;
  console.log(
    `verify: ${seconds.toFixed(1)} s, ${rate} k rows/s, ${mib.toFixed(0)} MiB, ${difference === null ? 'sound' : JSON.stringify(difference)}`,
  );
}

function load(books: SqliteBooks): void {
  let rows = 0;
  for (const piece of books.load().accounts) rows += piece.length;
  if (rows === 0) throw new Error('no accounts');
}

function newMaker(): FoldMaker {
  return new FoldMaker(UNIT, {
    randomIds: values['random-ids'],
    mix: values.mixed ? 'all' : 'plain',
  });
}

/** Returns the time that the commits took, in ms. */
async function createAccounts(books: SqliteBooks, maker: FoldMaker): Promise<number> {
  let ms = 0;
  for (let made = 0; made < accounts; made += ACCOUNTS_A_FOLD) {
    const fold = maker.next({ accounts: Math.min(ACCOUNTS_A_FOLD, accounts - made) });
    ms += await timedCommit(books, fold);
  }
  return ms;
}

function cpuUs(since: NodeJS.CpuUsage): number {
  const { user, system } = process.cpuUsage(since);
  return user + system;
}

/** Gives the size of the file and its WAL. */
function fileBytes(folder: string): number {
  const file = booksFile(folder, UNIT);
  const wal = statSync(`${file}-wal`, { throwIfNoEntry: false });
  return statSync(file).size + (wal?.size ?? 0);
}
