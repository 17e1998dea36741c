import type { Database } from 'better-sqlite3';
import { TILE_HASHES } from '../../../ledger/audit/hash-store.ts';
import type { StoredSeal } from './records.ts';
import { REGION_ACCOUNTS, type StateStore } from './state-store.ts';

/**
 * A table with one row: the number of the snapshot (epoch) up to which data may have been deleted
 * from the audit log's file, because its records are archived.
 */
export const TRIMMED_TABLE =
  'CREATE TABLE trimmed (epoch INTEGER NOT NULL) STRICT; INSERT INTO trimmed VALUES (0)';

/**
 * Deletes the data about archived records from an audit log's file, a few MiB per step. `seal` is
 * the balance snapshot up to which they are archived. The caller runs each step in a transaction.
 * Nothing reads these rows any more, so it is safe to stop after any step.
 */
export function* trim(database: Database, states: StateStore, seal: StoredSeal): Generator<void> {
  const { epoch, leaf, accounts } = seal;
  function* remove(table: string, which: string, limit: number, key = 'rowid'): Generator<void> {
    const some = `SELECT ${key} FROM ${table} WHERE ${which} LIMIT ${limit}`;
    const statement = database.prepare(`DELETE FROM ${table} WHERE (${key}) IN (${some})`);
    while (statement.run().changes > 0) yield;
  }
  database.prepare('UPDATE trimmed SET epoch = max(epoch, ?)').run(epoch);
  for (let first = 0; first < accounts; first += REGION_ACCOUNTS) {
    const inRegion = `account >= ${first} AND account < ${first + REGION_ACCOUNTS}`;
    yield* remove('state', `${inRegion} AND epoch <= ${epoch}`, 4_096, 'account, epoch');
    while (states.remove(first / REGION_ACCOUNTS, 0, epoch + 1)) yield;
    yield;
  }
  for (let level = 0; TILE_HASHES ** (level + 1) <= leaf; level += 1) {
    const end = Math.floor(leaf / TILE_HASHES ** (level + 1));
    yield* remove('tile', `level = ${level} AND number < ${end}`, 256);
  }
  yield* remove('mark', `leaf <= ${leaf}`, 4_096);
  yield* remove('checkpoint', `size <= ${leaf} AND size < (SELECT max(size) FROM checkpoint)`, 256);
  for (const table of ['seal', 'state_roots', 'thinned'])
    yield* remove(table, `epoch < ${epoch}`, 32);
}
