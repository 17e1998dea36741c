import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import Database from 'better-sqlite3';
import { expect, it, onTestFinished } from 'vitest';
import { checkAll, checkSample, openBooks } from './books.ts';
import { startSqlite } from './systems/sqlite.ts';
import { BATCH, Payments } from './workload.ts';

async function emptyBooks(customers = 4) {
  const folder = mkdtempSync(join(tmpdir(), 'evenkeel-peers-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const system = await startSqlite({
    folder,
    replicas: 1,
    clients: undefined,
    defer: (stop) => onTestFinished(() => void stop()),
    fail: (error) => expect.fail(error.message),
    signal: new AbortController().signal,
  });
  return {
    session: await system.connect(),
    payments: new Payments(
      [[100_000n, ...Array.from({ length: customers }, (_, i) => BigInt(i + 1))]],
      0,
    ),
    tamper: (sql: string) => new Database(join(folder, 'ledger.sqlite')).exec(sql).close(),
  };
}

it.each([
  ['UPDATE accounts SET debits = debits + 1 WHERE id = 3', /account 3 has debits/],
  ['UPDATE accounts SET credits = credits + 2 * id - 3 WHERE id < 3', /account 1 has debits/],
  ['DELETE FROM accounts WHERE id = 2', /account 2 is missing/],
  ['DELETE FROM transfers WHERE number <= 4', /transfers, but must have/],
])('passes correct books, and fails after %s', async (sql, finding) => {
  const { session, payments, tamper } = await emptyBooks();
  await openBooks(session, payments);
  await session.bookBatch(payments.between, 50, 0);
  await Promise.all([0, 1].map((caller) => session.bookOne(payments.toHot, caller)));
  await checkSample(session, payments, 52);
  await expect(checkSample(session, payments, 51)).rejects.toThrow('51 of 52');
  tamper(sql);
  await expect(checkSample(session, payments, 52)).rejects.toThrow(finding);
});

it('opens more accounts than a batch holds, and checks the last one too', async () => {
  const { session, payments, tamper } = await emptyBooks(BATCH + 1);
  await openBooks(session, payments);
  await checkAll(session, payments);
  tamper(`UPDATE accounts SET debits = 1 WHERE id = ${BATCH + 1}`);
  await expect(checkAll(session, payments)).rejects.toThrow(`account ${BATCH + 1} has debits`);
});

it('refuses a system that keeps no limits', async () => {
  const { session, payments } = await emptyBooks();
  const createAccounts = (ids: readonly bigint[]) => session.createAccounts(ids, false);
  await expect(openBooks({ ...session, createAccounts }, payments)).rejects.toThrow(
    'beyond the limit',
  );
});
