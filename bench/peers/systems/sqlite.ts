import { statSync } from 'node:fs';
import { join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import Database from 'better-sqlite3';
import { LEDGER } from '../../accounts.ts';
import { type AccountSums, drawMany } from '../workload.ts';
import { batching, rowOf, type SqlTransfer } from './rows.ts';
import type { PeerSession, StartPeer } from './system.ts';

const SCHEMA = `
PRAGMA journal_mode = WAL;
PRAGMA synchronous = FULL;
PRAGMA cache_size = -1048576; -- 1 GiB
PRAGMA wal_autocheckpoint = 65536; -- A single batch changes more than the default of 1,000 pages.
PRAGMA temp_store = MEMORY;
CREATE TABLE accounts (
  id INTEGER PRIMARY KEY,
  ledger INTEGER NOT NULL,
  has_limit INTEGER NOT NULL,
  debits INTEGER NOT NULL DEFAULT 0,
  credits INTEGER NOT NULL DEFAULT 0,
  CHECK (NOT has_limit OR debits <= credits)
) STRICT;
CREATE TABLE transfers (
  number INTEGER PRIMARY KEY,
  id BLOB NOT NULL UNIQUE,
  debit_id INTEGER NOT NULL,
  credit_id INTEGER NOT NULL CHECK (credit_id <> debit_id),
  amount INTEGER NOT NULL CHECK (amount > 0),
  reference INTEGER NOT NULL,
  booked_ms INTEGER NOT NULL
) STRICT;
CREATE INDEX by_debit ON transfers (debit_id);
CREATE INDEX by_credit ON transfers (credit_id);
CREATE INDEX by_reference ON transfers (reference) WHERE reference <> 0;`;

/** Opens an SQLite ledger inside the benchmark's own process. */
export const startSqlite: StartPeer = (site) => {
  const file = join(site.folder, 'ledger.sqlite');
  const db = new Database(file);
  site.defer(() => db.close());
  db.exec(SCHEMA);
  return Promise.resolve({
    name: 'SQLite',
    version: db.prepare<[], string>('SELECT sqlite_version()').pluck().get()!,
    durable: "The log is synced (WAL, synchronous = FULL), in the client's own process.",
    deferred: 'Settled after a checkpoint.',
    inFlightMax: { batches: 1 },
    pids: [],
    diskBytes: () => statSync(file).size,
    connect: () => Promise.resolve(sessionOf(db)),
  });
};

function sessionOf(db: Database.Database): PeerSession {
  const book = bookingIn(db);
  const gather = batching(book);
  const open = db.prepare(`INSERT INTO accounts (id, ledger, has_limit) VALUES (?, ${LEDGER}, ?)`);
  const sums = db
    .prepare<[bigint], AccountSums>('SELECT id, debits, credits FROM accounts WHERE id = ?')
    .safeIntegers();
  const length = db
    .prepare<[bigint, bigint], number>(
      'SELECT count(*) FROM transfers WHERE debit_id = ? OR credit_id = ?',
    )
    .pluck();
  return {
    createAccounts(ids, hasLimit) {
      db.transaction(() => ids.map((id) => open.run(id, Number(hasLimit))))();
      return Promise.resolve();
    },
    async bookBatch(draw, count) {
      await nextTurn(); // Yield to the event loop, or Ctrl-C would go unnoticed.
      return book(drawMany(draw, rowOf, count));
    },
    bookOne: (draw) => gather(draw(rowOf)),
    settle() {
      db.pragma('wal_checkpoint(RESTART)');
      return Promise.resolve();
    },
    sums: (ids) => Promise.resolve(ids.flatMap((id) => sums.all(id))),
    statementLength: (id) => Promise.resolve(length.get(id, id)!),
    close() {},
  };
}

/**
 * Returns a function that books rows in one transaction. It returns the number of new rows, or 0 if
 * a check constraint fails, as on an overdraft.
 */
function bookingIn(db: Database.Database): (rows: readonly SqlTransfer[]) => number {
  const insert = db.prepare(
    'INSERT INTO transfers VALUES (NULL, unhex(?), ?, ?, ?, ?, ?) ON CONFLICT DO NOTHING',
  );
  const add = (side: string) =>
    db.prepare(`UPDATE accounts SET ${side} = ${side} + ? WHERE id = ? AND ledger = ${LEDGER}`);
  const [debit, credit] = [add('debits'), add('credits')];
  const book = db.transaction((rows: readonly SqlTransfer[]) => {
    const nowMs = Date.now();
    let booked = 0;
    for (const [id, debitId, creditId, amount, reference] of rows) {
      if (insert.run(id, debitId, creditId, amount, reference, nowMs).changes === 0) continue;
      const found = debit.run(amount, debitId).changes + credit.run(amount, creditId).changes;
      if (found !== 2) throw new Error(`an account of transfer ${id} is not in the ledger`);
      booked += 1;
    }
    return booked;
  });
  return (rows) => {
    try {
      return book(rows);
    } catch (error) {
      if ((error as { code?: string }).code === 'SQLITE_CONSTRAINT_CHECK') return 0;
      throw error;
    }
  };
}
