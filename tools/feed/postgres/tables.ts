import type { Client } from 'pg';
import { FeedError } from '../error.ts';
import { COLUMNS, type ColumnType } from '../row.ts';

/**
 * Format version of the feed's tables. Raise it when the tables or the meaning of their columns
 * change.
 */
export const FORMAT = 1;
/**
 * Format version of a schema that also has the table `notes`, for remittance information, which can
 * later be erased. Older releases would not apply those erasures, so this version makes them refuse
 * the schema.
 */
export const FORMAT_NOTES = 2;

export const SQL_TYPES: Readonly<Record<ColumnType, string>> = {
  u16: 'integer',
  u32: 'bigint',
  i64: 'bigint',
  u64: 'numeric(20,0)',
  id: 'numeric(39,0)',
  amount: 'numeric(39,0)',
  text: 'text',
};

/**
 * A column definition. `type` is spelled as PostgreSQL's `format_type` prints it, so that it can be
 * compared with the catalog.
 */
type ColumnDef = readonly [name: string, type: string, more?: string];

const NOT_NULL = 'not null';
const BOOKED_AT = `generated always as (to_timestamp(("timestamp" / 1000)::float8 / 1000000)) stored`;

const TABLES: Readonly<Record<string, readonly ColumnDef[]>> = {
  feed_state: [
    ['format', 'integer', 'primary key'],
    ['cluster_id', 'text', NOT_NULL],
    ['after_timestamp', 'bigint', NOT_NULL],
    ['owner', 'uuid', NOT_NULL],
    ['writes', 'bigint', NOT_NULL],
  ],
  feed_positions: [
    ['unit', 'integer', 'primary key'],
    ['cursor', 'bytea', NOT_NULL],
    ['timestamp', 'bigint', NOT_NULL],
  ],
  events: [
    ...COLUMNS.map(
      ({ name, type, isNullable }): ColumnDef => [
        name,
        SQL_TYPES[type],
        isNullable ? '' : NOT_NULL,
      ],
    ),
    ['booked_at', 'timestamp with time zone', BOOKED_AT],
  ],
};

/**
 * Columns of the table of remittance information (notes). `timestamp` is the transfer's own, which
 * both rows of a transfer between units share.
 */
const NOTES: readonly ColumnDef[] = [
  ['id', SQL_TYPES.id, NOT_NULL],
  ['timestamp', 'bigint', NOT_NULL],
  ['erased', 'boolean', NOT_NULL],
  ['reference', 'text'],
  ['text', 'text'],
  ['party_name', 'text'],
  ['party_account', 'text'],
  ['metadata', 'jsonb'],
  ['value_day', 'date'],
];

/**
 * Returns the SQL of the reporting views, by name. The feed never reads them, so the database's
 * owner may change them.
 */
function viewsIn(schema: string): Record<string, string> {
  const postings = (side: 'debit' | 'credit', other: string, amounts: string) => `
    select unit, sequence, "timestamp", booked_at, kind, id as transfer_id, ledger, code,
      '${side}' as side, ${side}_account_id as account_id, ${side}_account_code as account_code,
      ${other}_account_id as other_account_id, ${amounts},
      ${side}_account_credits_posted - ${side}_account_debits_posted as balance,
      user_data_128, user_data_64, user_data_32
    from ${schema}.events where kind in ('transfer', 'posted') and side in ('both', '${side}')`;
  return {
    postings: `${postings('debit', 'credit', 'debited, 0::numeric as credited')}
      union all ${postings('credit', 'debit', '0::numeric as debited, credited')}`,
    // A spread (sharded) account is created in every unit, hence the `distinct`.
    accounts: `
      select distinct on (id) id, ledger, code, flags, user_data_128, user_data_64, user_data_32,
        "timestamp", booked_at as created_at
      from ${schema}.events where kind = 'account_created' order by id, "timestamp"`,
  };
}

/**
 * Creates the feed's tables in schema `name` if none of them exists. Otherwise throws unless they
 * are as this release would create them. Call it within a transaction.
 */
export async function ensureTables(client: Client, name: string): Promise<'made' | 'found'> {
  const schema = client.escapeIdentifier(name);
  const found = await relationsIn(client, name, [...Object.keys({ ...TABLES, ...viewsIn('') })]);
  if (found.size === 0) {
    await makeTables(client, name);
    return 'made';
  }
  // Check the format first: another release's tables may differ in anything except this column.
  if (found.get('feed_state')?.get('format') === 'integer') {
    const { rows } = await client.query(`select format from ${schema}.feed_state`);
    const other = rows.find(({ format }) => format !== FORMAT && format !== FORMAT_NOTES);
    if (other !== undefined) {
      throw new FeedError(
        'other_release',
        `the tables in schema ${name} have format ${other.format}, and this release writes ${FORMAT}: run the release that wrote them, or give the feed another --name`,
      );
    }
  }
  // Check existing tables first, because a mismatch is more informative than a missing table.
  const tables = Object.keys(TABLES).sort((a, b) => Number(found.has(b)) - Number(found.has(a)));
  for (const table of tables) {
    const problem = problemOf(TABLES[table]!, found.get(table));
    if (problem !== null) throw otherForm(`${name}.${table} ${problem}`);
  }
  return 'found';
}

/**
 * Creates the table of transfer notes, or validates it if it exists or should exist (`hadNotes`).
 * Call it within a transaction.
 */
export async function ensureNotes(client: Client, name: string, hadNotes: boolean): Promise<void> {
  const schema = client.escapeIdentifier(name);
  const found = (await relationsIn(client, name, ['notes'])).get('notes');
  if (found === undefined && !hadNotes) {
    await client.query(
      `create table ${schema}.notes (${listOf(NOTES)}, primary key (id, "timestamp"))`,
    );
    // ANALYZE would copy texts into pg_statistic, where no erasure reaches them.
    const unsampled = NOTES.filter(([, type]) => type === 'text' || type === 'jsonb').map(
      ([column]) => `alter "${column}" set statistics 0`,
    );
    await client.query(`alter table ${schema}.notes ${unsampled.join(', ')}`);
  } else {
    const problem = problemOf(NOTES, found);
    if (problem !== null) throw otherForm(`${name}.notes ${problem}`);
  }
  await client.query(`update ${schema}.feed_state set format = ${FORMAT_NOTES}`);
}

function listOf(columns: readonly ColumnDef[]): string {
  return columns.map(([column, type, more = '']) => `"${column}" ${type} ${more}`).join(', ');
}

export function otherForm(problem: string, cause?: unknown): FeedError {
  const advice = 'put the tables back as the feed made them, or give the feed another --name';
  return new FeedError('other_form', `${problem}: ${advice}`, { cause });
}

function problemOf(
  wanted: readonly ColumnDef[],
  columns: ReadonlyMap<string, string> | undefined,
): string | null {
  if (columns === undefined)
    return 'is missing, although the schema has other tables or views with names that the feed uses';
  for (const [column, type] of wanted) {
    const given = columns.get(column);
    if (given === undefined) return `has no column ${column}`;
    if (given !== type) return `has ${column} as ${given}, not as ${type}`;
  }
  const more = [...columns.keys()].find((column) => !wanted.some(([name]) => name === column));
  return more === undefined ? null : `has a column ${more} that the feed doesn't know`;
}

/**
 * Returns the column types, by relation and column name, of those relations among `names` that
 * exist.
 */
async function relationsIn(client: Client, schema: string, names: readonly string[]) {
  const { rows } = await client.query<{ relation: string; name: string; type: string }>(
    `select relname as relation, attname as name, format_type(atttypid, atttypmod) as type
     from pg_class c join pg_namespace n on n.oid = relnamespace
       left join pg_attribute on attrelid = c.oid and attnum > 0 and not attisdropped
     where nspname = $1 and relname = any($2)`,
    [schema, names],
  );
  const found = new Map<string, Map<string, string>>();
  for (const { relation, name, type } of rows)
    found.set(relation, (found.get(relation) ?? new Map()).set(name, type));
  return found;
}

async function makeTables(client: Client, name: string): Promise<void> {
  const schema = client.escapeIdentifier(name);
  // `if not exists` would need the privilege to create schemas, even if an administrator has
  // already created this one.
  const known = await client.query('select from pg_namespace where nspname = $1', [name]);
  const statements = known.rowCount === 0 ? [`create schema ${schema}`] : [];
  for (const [table, columns] of Object.entries(TABLES)) {
    statements.push(`create table ${schema}.${table} (${listOf(columns)})`);
  }
  statements.push(
    `alter table ${schema}.events add primary key (unit, sequence)`,
    // Rows arrive roughly in time order, so a BRIN index is tiny and barely slows writes.
    `create index on ${schema}.events using brin (booked_at)`,
    ...Object.entries(viewsIn(schema)).map(
      ([view, as]) => `create view ${schema}.${view} as ${as}`,
    ),
  );
  await client.query(statements.join(';\n'));
}
