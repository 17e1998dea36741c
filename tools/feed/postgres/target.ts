import { randomUUID } from 'node:crypto';
import type pg from 'pg';
import { FeedError } from '../error.ts';
import { COLUMNS, rowOf } from '../row.ts';
import {
  checkNotes,
  type EventRun,
  type FeedSource,
  type FeedTarget,
  mayContinue,
  type OpenTarget,
  runEnd,
  type TargetPosition,
} from '../target.ts';
import { parseAddress } from './address.ts';
import { connectPostgres, type PostgresLogin } from './connect.ts';
import { notesJson, notesStatement } from './notes.ts';
import { type PostgresEnv, refuseUri } from './options.ts';
import { classifyError } from './refusals.ts';
import { ensureNotes, ensureTables, FORMAT, FORMAT_NOTES, otherForm, SQL_TYPES } from './tables.ts';
import { readTls } from './tls.ts';

const BATCH_EVENTS = 10_000;
const GATHER_MS = 200;

export interface PostgresOptions {
  /** Source of libpq's `PG…` variables. The default is `process.env`. */
  readonly env?: PostgresEnv;
  /**
   * Returns the password. It is called at each open of the target, so the password can be rotated.
   */
  readonly password?: (() => string) | undefined;
  readonly onWarning?: PostgresLogin['onWarning'];
}

/**
 * Returns the opener for a PostgreSQL target at the connection URI `text`. Events and positions go
 * into tables of a schema named after the feed.
 */
export function postgresTarget(text: string, options: PostgresOptions = {}): OpenTarget {
  const { env = process.env, password, onWarning = () => {} } = options;
  const address = parseAddress(text, env);
  // Fail now if a TLS file is unreadable. Later such a failure is retried, because the file may be
  // in the middle of a renewal.
  try {
    readTls(address.tls);
  } catch (error) {
    refuseUri((error as Error).message, error);
  }
  return async (source) => {
    const name = `evenkeel feed ${source.feedName}`;
    const client = await connectPostgres({ address, name, password: password?.(), onWarning });
    try {
      return openedTarget(client, source, await takeOver(client, source));
    } catch (error) {
      client.end().catch(() => {});
      throw classifyError(error);
    }
  };
}

interface Takeover extends Pick<FeedTarget, 'positions' | 'after'> {
  readonly owner: string;
}

/**
 * Creates or validates the tables, fences earlier feeds by storing a new owner id, and returns the
 * stored positions. Locking the row of `feed_state` waits for any write that an earlier feed left
 * running, so the positions read afterwards are final.
 */
async function takeOver(client: pg.Client, source: FeedSource): Promise<Takeover> {
  const { clusterId, feedName } = source;
  const schema = client.escapeIdentifier(feedName);
  const owner = randomUUID();
  await client.query(`begin isolation level read committed;
    set local idle_in_transaction_session_timeout = '30s';
    select pg_advisory_xact_lock(hashtext(${client.escapeLiteral(`evenkeel feed ${feedName}`)}))`);
  if ((await ensureTables(client, feedName)) === 'made') {
    const values = [FORMAT, clusterId, source.after, owner];
    await client.query(`insert into ${schema}.feed_state values ($1, $2, $3, $4, 0)`, values);
  }
  const [state] = (await client.query(`select * from ${schema}.feed_state for update`)).rows;
  if (state === undefined) throw otherForm(`${feedName}.feed_state is empty`);
  if (!mayContinue(source, state.cluster_id)) {
    throw new FeedError(
      'other_cluster',
      `schema ${feedName} has the events of cluster ${state.cluster_id}, and this is ${clusterId}: give this cluster another database, or the feed another --name`,
    );
  }
  const hadNotes = state.format === FORMAT_NOTES;
  checkNotes(source, hadNotes, `schema ${feedName}`);
  if (source.notes === true) await ensureNotes(client, feedName, hadNotes);
  await client.query(`update ${schema}.feed_state set owner = $1, writes = 0, cluster_id = $2`, [
    owner,
    clusterId,
  ]);
  const { rows } = await client.query(`select * from ${schema}.feed_positions`);
  await client.query('commit');
  const positions = new Map<number, TargetPosition>(
    rows.map(({ unit, cursor, timestamp }) => [unit, { cursor, timestamp: BigInt(timestamp) }]),
  );
  return { owner, positions, after: BigInt(state.after_timestamp) };
}

/** Returns the target that writes through `client`, once the feed has taken over its schema. */
function openedTarget(client: pg.Client, source: FeedSource, takeover: Takeover): FeedTarget {
  const { feedName, notes = false } = source;
  const { owner, positions, after } = takeover;
  const statement = writeStatement(client.escapeIdentifier(feedName), notes);
  let writes = 0;
  const write = async (runs: readonly EventRun[]): Promise<void> => {
    const last = runs.map(runEnd);
    const values = [
      owner,
      writes,
      runs.map(({ unit }) => unit),
      last.map(({ cursor }) => Buffer.from(cursor)),
      last.map(({ timestamp }) => timestamp),
      ...columnArrays(runs),
      ...(notes ? [notesJson(runs)] : []),
    ];
    try {
      const { rowCount } = await client.query(statement, values);
      if (rowCount === 0) throw await whyRefused(client, feedName, owner);
    } catch (error) {
      throw classifyError(error);
    }
    writes += 1;
  };
  const close = () => client.end();
  return { positions, after, batchEvents: BATCH_EVENTS, gatherMs: GATHER_MS, write, close };
}

/**
 * Returns the reason why a write's fence didn't match: a later feed has taken over, or the database
 * has lost writes. A connection pool can hide a failover to a standby that lacks the last writes.
 */
async function whyRefused(client: pg.Client, feedName: string, owner: string): Promise<Error> {
  const schema = client.escapeIdentifier(feedName);
  const [state] = (await client.query(`select owner from ${schema}.feed_state`)).rows;
  if (state === undefined || state.owner === owner)
    return new Error('the database is missing writes that it had confirmed');
  return new FeedError(
    'superseded',
    `a later feed has taken over schema ${feedName}: run only one feed with this name at a time`,
  );
}

/**
 * Returns the SQL that stores a batch of events and its positions. A single statement is one
 * transaction and one round trip, so a frozen feed holds no lock. It changes nothing and returns no
 * row unless `feed_state` has this feed's owner id and write count (fencing).
 */
function writeStatement(schema: string, hasNotes: boolean): string {
  const names = COLUMNS.map(({ name }) => `"${name}"`);
  const arrays = COLUMNS.map(
    ({ type }, i) => `$${i + 6}::${SQL_TYPES[type].replace(/\(.*/, '')}[]`,
  );
  return `
    with fence as (
      update ${schema}.feed_state set writes = writes + 1
      where owner = $1 and writes = $2 returning 1
    ), moved as (
      insert into ${schema}.feed_positions (unit, cursor, "timestamp")
      select * from unnest($3::integer[], $4::bytea[], $5::bigint[]) where exists (table fence)
      on conflict (unit) do update set cursor = excluded.cursor, "timestamp" = excluded."timestamp"
    ), added as (
      insert into ${schema}.events (${names.join(', ')})
      select ${arrays.map((array) => `unnest(${array})`).join(', ')} where exists (table fence)
    )${hasNotes ? `, noted as (${notesStatement(schema, 6 + COLUMNS.length)})` : ''}
    table fence`;
}

/**
 * Returns each column of the rows as a PostgreSQL array literal. No value needs quoting, and
 * JavaScript's `null` is also SQL's spelling.
 */
function columnArrays(runs: readonly EventRun[]): string[] {
  const rows = runs.flatMap(({ unit, events }) =>
    events.filter(({ kind }) => kind !== 'note_erased').map((event) => rowOf(unit, event)),
  );
  return COLUMNS.map(({ name }) => {
    const texts = rows.map((row) => {
      const value = row[name];
      // Most values are 0, and converting a bigint to text is slow.
      return value === 0n ? '0' : `${value}`;
    });
    return `{${texts.join(',')}}`;
  });
}
