import { join } from 'node:path';
import type { Pool } from 'pg';
import { until } from '../../../live/until.ts';
import { LEDGER } from '../../accounts.ts';
import { diskBytes } from '../../usage.ts';
import { drawMany } from '../workload.ts';
import { postgresFolder, startCluster } from './postgres-cluster.ts';
import { SCHEMA } from './postgres-schema.ts';
import { clientPackage, outputOf } from './programs.ts';
import { batching, rowOf, type SqlTransfer } from './rows.ts';
import { type PeerSession, type StartPeer, WAIT_MS_MAX } from './system.ts';

/**
 * The two ways of booking that are measured, with their connection and in-flight limits. Many
 * connections share a WAL sync (group commit), but on one hot row they only contend.
 */
const MODES = {
  'set-based': { connections: 3, inFlightMax: { batches: 3 } },
  'row by row': { connections: 32, inFlightMax: { batches: 0, callers: 32, hot: 4 } },
};

type Mode = keyof typeof MODES;

const CHECK_VIOLATION = '23514';

/**
 * Checks that PostgreSQL and its client package are installed. Returns a function for each booking
 * mode that starts separate servers for it.
 */
export async function findPostgres(): Promise<StartPeer[]> {
  const bin = postgresFolder();
  if (bin === undefined) {
    throw new RangeError(
      "PostgreSQL is not installed: run 'apt install postgresql', or put its initdb on the PATH",
    );
  }
  const { default: pg } = await clientPackage(import('pg'), 'pg');
  const version = /\d[\w.]*/.exec(await outputOf([join(bin, 'postgres'), '--version']))![0];
  return (Object.keys(MODES) as Mode[]).map((mode) => async (site) => {
    const { pids, folders, logins } = await startCluster(bin, site);
    const { connections: max, inFlightMax } = MODES[mode];
    const poolOf = (login: (typeof logins)[number]) =>
      new pg.Pool({ ...login, max, idleTimeoutMillis: 0 }).on('error', site.fail);
    const setUp = poolOf(logins[0]!);
    await setUp.query(SCHEMA);
    await setUp.end();
    return {
      name: `PostgreSQL, ${mode}`,
      version,
      durable: `The log is synced${site.replicas === 1 ? '' : ' on the primary and on either of two synchronous standbys, which speak plaintext'}.`,
      deferred: 'Settled when every server has applied the log and made a checkpoint.',
      inFlightMax,
      pids,
      diskBytes: () => folders.reduce((sum, folder) => sum + diskBytes(join(folder, 'base')), 0),
      async connect() {
        const [primary, ...standbys] = logins.map(poolOf) as [Pool, ...Pool[]];
        await Promise.all(Array.from({ length: max }, () => primary.query('SELECT')));
        return sessionOf(mode, primary, standbys);
      },
    };
  });
}

function sessionOf(mode: Mode, primary: Pool, standbys: readonly Pool[]): PeerSession {
  const bookSet = (rows: readonly SqlTransfer[]) => {
    const columns = [0, 1, 2, 3, 4].map((i) => `{${rows.map((row) => row[i]).join()}}`);
    return book(primary, 'book_set', columns);
  };
  const bookRow =
    mode === 'set-based'
      ? batching(bookSet)
      : (row: SqlTransfer) => book(primary, 'book_row', [...row]);
  return {
    async createAccounts(ids, hasLimit) {
      const text =
        'INSERT INTO accounts (id, ledger, has_limit) SELECT unnest($1::bigint[]), $2, $3';
      await primary.query(text, [ids, LEDGER, hasLimit]);
      await primary.query('ANALYZE accounts');
    },
    bookBatch: (draw, count) => bookSet(drawMany(draw, rowOf, count)),
    bookOne: (draw) => bookRow(draw(rowOf)),
    async settle() {
      await primary.query('CHECKPOINT');
      const end = await selectOne<string>(primary, 'pg_current_wal_flush_lsn()');
      const settling = standbys.map(async (standby) => {
        await until('a standby to apply the log', WAIT_MS_MAX, () =>
          selectOne<boolean>(standby, 'pg_last_wal_replay_lsn() >= $1', end),
        );
        await standby.query('CHECKPOINT');
      });
      await Promise.all(settling);
    },
    async sums(ids) {
      const text = 'SELECT id, debits, credits FROM accounts WHERE id = ANY ($1)';
      const { rows } = await primary.query<Record<'id' | 'debits' | 'credits', string>>(text, [
        ids,
      ]);
      return rows.map((of) => ({
        id: BigInt(of.id),
        debits: BigInt(of.debits),
        credits: BigInt(of.credits),
      }));
    },
    statementLength: (id) =>
      selectOne(
        primary,
        'count(*)::integer FROM transfers WHERE debit_id = $1 OR credit_id = $1',
        id,
      ),
    async close() {
      await Promise.all([primary, ...standbys].map((pool) => pool.end()));
    },
  };
}

/**
 * Calls the SQL function `name` as a prepared statement: one transaction in one round trip. Returns
 * the number of transfers booked, or 0 if a check constraint fails, as on an overdraft.
 */
async function book(pool: Pool, name: string, values: unknown[]): Promise<number> {
  const text = `SELECT ${name}(${LEDGER}, $1, $2, $3, $4, $5) AS booked`;
  try {
    return (await pool.query<{ booked: number }>({ name, text, values })).rows[0]!.booked;
  } catch (error) {
    if ((error as { code?: string }).code === CHECK_VIOLATION) return 0;
    throw error;
  }
}

async function selectOne<T>(pool: Pool, select: string, ...values: unknown[]): Promise<T> {
  return (await pool.query<[T]>({ text: `SELECT ${select}`, values, rowMode: 'array' }))
    .rows[0]![0];
}
