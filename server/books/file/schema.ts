import { statSync } from 'node:fs';
import { crc32 } from 'node:zlib';
import type { Database } from 'better-sqlite3';
import { RuleVersion } from '../../../ledger/layout.ts';
import { EMPTY_DIGEST } from '../../../ledger/write-batch.ts';
import { corruptBooks } from '../../core/books/corruption.ts';
import { NO_ROW_SUMS, type RowSums } from '../../core/books/sum.ts';
import { EvenkeelError } from '../../core/error.ts';
import { BASE_TABLES } from './base-tables.ts';
import { BLOCKING_ROWS } from './blocking-rows.ts';
import { NODE_TABLE } from './checksums/nodes.ts';
import { prepared } from './checksums/prepared.ts';
import { tablesOf } from './checksums/tables.ts';
import { NOTE_TABLES } from './note-tables.ts';
import { noteView } from './note-view.ts';
import { pagesOf } from './pages.ts';
import { RUN_TABLES } from './run-tables.ts';
import { views } from './views.ts';

/**
 * Format version of a unit's SQLite file. Files of older formats are converted before they are
 * opened (upgrade/convert.ts).
 */
export const FORMAT_VERSION = 17;

/**
 * Schema of the main tables. Ids are stored big-endian, so that blobs sort numerically. Rows are
 * packed as in ledger/layout.ts:
 * - transfer_row.row: a block of rows of any kind (stored-row.ts). LSM indexes (run-tables.ts) find
 *   them by id and by user data, and store the history of balances.
 * - transfer_id: the failed ids (tombstones). `burnt` is 2^32 + the CRC-32 of (id, timestamp),
 *   because no other data could confirm the id.
 * - account_row.row: ACCOUNT_ROW_WORDS. The account's handle is rowid - 1, so the handle's word
 *   stores the row's CRC-32, computed with the handle in it. account_block may have newer balances.
 * - pending_row: separate columns, because an index needs them. The CRC-32 covers the packed row.
 * - opened, decision: delta-encoded blocks of rows (delta-block.ts).
 * - channel, seal, event: the whole row, then its CRC-32. The events of notes need no row
 *   (read/events.ts).
 * - requested_row.amount: the last words of the row, then the CRC-32 of the whole row.
 *
 * All tables are STRICT, so that SQLite's integrity check reports a value whose type is corrupt.
 * SQL treats an empty blob as 0, so the row's CRC-32 would miss that.
 */
const TABLES = `
  CREATE TABLE meta (
    id INTEGER PRIMARY KEY CHECK (id = 1),
    unit INTEGER NOT NULL,
    cluster_id TEXT NOT NULL,
    format_version INTEGER NOT NULL,
    applied_index INTEGER NOT NULL,
    term INTEGER NOT NULL,
    last_timestamp INTEGER NOT NULL,
    digest TEXT NOT NULL,
    rule_version INTEGER NOT NULL,
    transfer_count INTEGER NOT NULL,
    requested_count INTEGER NOT NULL,
    burnt_count INTEGER NOT NULL,
    decision_count INTEGER NOT NULL,
    event_count INTEGER NOT NULL,
    key_generation INTEGER NOT NULL,
    epoch INTEGER NOT NULL,
    row_sum INTEGER NOT NULL,
    burnt_sum INTEGER NOT NULL,
    membership BLOB,
    slots BLOB,
    crc INTEGER NOT NULL
  ) STRICT;
  CREATE TABLE account_row (
    rowid INTEGER PRIMARY KEY,
    id BLOB NOT NULL UNIQUE,
    row BLOB NOT NULL
  ) STRICT;
  CREATE TABLE transfer_row (
    timestamp INTEGER PRIMARY KEY,
    row BLOB NOT NULL
  ) STRICT;
  CREATE TABLE transfer_id (
    id BLOB PRIMARY KEY,
    timestamp INTEGER NOT NULL,
    burnt INTEGER NOT NULL
  ) STRICT, WITHOUT ROWID;
  CREATE TABLE pending_row (
    timestamp INTEGER PRIMARY KEY,
    state INTEGER NOT NULL,
    deadline INTEGER NOT NULL,
    resolved INTEGER NOT NULL,
    crc INTEGER NOT NULL
  ) STRICT;
  CREATE INDEX pending_unresolved ON pending_row (timestamp) WHERE state = 1;
  CREATE TABLE requested_row (
    timestamp INTEGER PRIMARY KEY,
    amount BLOB NOT NULL
  ) STRICT;
  CREATE TABLE opened (
    far_unit INTEGER NOT NULL,
    sequence INTEGER NOT NULL,
    row BLOB NOT NULL,
    PRIMARY KEY (far_unit, sequence)
  ) STRICT, WITHOUT ROWID;
  CREATE TABLE decision (
    home_unit INTEGER NOT NULL,
    sequence INTEGER NOT NULL,
    row BLOB NOT NULL,
    PRIMARY KEY (home_unit, sequence)
  ) STRICT, WITHOUT ROWID;
  CREATE TABLE channel (
    other_unit INTEGER PRIMARY KEY,
    row BLOB NOT NULL
  ) STRICT;
  CREATE TABLE seal (
    epoch INTEGER NOT NULL,
    part INTEGER NOT NULL,
    row BLOB NOT NULL,
    PRIMARY KEY (epoch, part)
  ) STRICT, WITHOUT ROWID;
  CREATE TABLE event (
    sequence INTEGER PRIMARY KEY,
    row BLOB NOT NULL
  ) STRICT;
`;

/**
 * Schema of the append-only log of account balances. Entries are numbered across all blocks, and
 * `place` is the number of a block's first entry (account-block.ts).
 */
const ACCOUNT_BLOCKS = `
  CREATE TABLE account_block (
    place INTEGER PRIMARY KEY,
    block BLOB NOT NULL
  ) STRICT;
`;

/**
 * The single row of the table `meta`: the file's identity, its position in the Raft log, and counts
 * and checksums of the other tables.
 */
export interface BooksMeta extends RowSums {
  unit: number;
  clusterId: string;
  formatVersion: number;
  index: number;
  term: number;
  lastTimestamp: bigint;
  digest: string;
  ruleVersion: number;
  transferCount: number;
  /**
   * Number of records ever stored for transfers that booked another amount than they requested. The
   * receiver of a snapshot compares it, to detect a lost record.
   */
  requestedCount: number;
  burntCount: number;
  decisionCount: number;
  /** Number of audit event rows ever stored, which is also the sequence number of the newest. */
  eventCount: number;
  keyGeneration: number;
  /**
   * Number of the newest cluster-wide snapshot for which this unit has recorded its balances, or 0
   * if there is none.
   */
  epoch: number;
  membership: Uint8Array | null;
  slots: Uint8Array | null;
}

/** Creates all tables, views and checksum trees of an empty unit, in one transaction. */
export function createSchema(database: Database, unit: number, clusterId: string): void {
  const create = database.transaction(() => {
    database.exec(TABLES);
    putMetaRow(database, {
      unit,
      clusterId,
      formatVersion: FORMAT_VERSION,
      index: 0,
      term: 0,
      lastTimestamp: 0n,
      digest: EMPTY_DIGEST,
      ruleVersion: RuleVersion.first,
      transferCount: 0,
      requestedCount: 0,
      burntCount: 0,
      decisionCount: 0,
      eventCount: 0,
      keyGeneration: 0,
      epoch: 0,
      ...NO_ROW_SUMS,
      membership: null,
      slots: null,
    });
    database.exec(ACCOUNT_BLOCKS + RUN_TABLES + NOTE_TABLES + BLOCKING_ROWS + BASE_TABLES);
    database.exec(NODE_TABLE);
    for (const _ of tablesOf(database).build(['run_list', 'archive']));
    for (const view of [...views(), noteView()]) database.exec(view);
  });
  create.immediate();
}

/** Throws `books_foreign` unless `meta` names this unit and this cluster. */
export function assertIdentity(
  meta: BooksMeta,
  file: string,
  unit: number,
  clusterId: string,
): void {
  if (meta.clusterId !== clusterId) {
    throw foreign(`${file} belongs to cluster ${meta.clusterId}, not to cluster ${clusterId}`);
  }
  if (meta.unit !== unit) {
    throw foreign(`${file} holds the books of unit ${meta.unit}, not of unit ${unit}`);
  }
}

/**
 * Whether the file has been initialized; false if it is empty. Throws if it is corrupt, or some
 * other database.
 */
export function hasSchema(database: Database): boolean {
  const tables = database.prepare('SELECT name FROM sqlite_schema').pluck().all();
  if (tables.includes('meta')) return true;
  const { usedBytes, freeBytes } = pagesOf(database);
  const { size } = statSync(database.name);
  if (tables.length === 0 && size <= Number(database.pragma('page_size', { simple: true })))
    return false;
  // A first page from another file would report a different file size.
  if (tables.length === 0 || tables.includes('transfer_row') || size > usedBytes + freeBytes)
    throw corruptBooks(`${database.name}: table meta is missing`);
  throw foreign(`${database.name} is a database, but not the books of a unit`);
}

const META_COLUMNS = `unit, cluster_id AS clusterId, format_version AS formatVersion,
  applied_index AS "index", term, last_timestamp AS lastTimestamp, digest,
  rule_version AS ruleVersion, transfer_count AS transferCount, requested_count AS requestedCount, burnt_count AS burntCount,
  decision_count AS decisionCount, event_count AS eventCount, key_generation AS keyGeneration, epoch, row_sum AS rowSum, burnt_sum AS burntSum, membership, slots, crc`;

/**
 * Reads and verifies the row of the table `meta`. Throws `books_foreign` unless the file's format
 * is among `formats`.
 */
export function readMeta(
  database: Database,
  formats: readonly number[] = [FORMAT_VERSION],
): BooksMeta {
  const meta = readRowOnly(database, formats);
  if (meta.formatVersion !== FORMAT_VERSION) return meta;
  // Reread the row in the transaction in which the Merkle trees verify it.
  const { inTransaction } = database;
  return tablesOf(database).atomically(() =>
    inTransaction ? meta : readRowOnly(database, formats),
  );
}

/**
 * Reads the row of `meta`, verified only by its own CRC-32. That also works for older formats,
 * which have no Merkle trees.
 */
function readRowOnly(database: Database, formats: readonly number[]): BooksMeta {
  const row = readMetaRow(database, formats);
  if (row === undefined) throw corruptBooks(`${database.name}: table meta is empty`);
  if (!hasItsTypes(row))
    throw corruptBooks(`${database.name}: table meta has a value of a wrong type`);
  const meta = metaOf(row);
  // Every format with these columns must keep this checksum, or it would be reported as corrupt.
  if (Number(row.crc) !== metaCrc(meta)) {
    throw corruptBooks(`${database.name}: the row of table meta fails its CRC-32`);
  }
  if (!formats.includes(meta.formatVersion)) throw otherFormat(database, meta.formatVersion);
  return meta;
}

/**
 * Reads the raw row of `meta`, or undefined if the table is empty. Throws `books_foreign` if an
 * unknown format has other columns.
 */
function readMetaRow(database: Database, formats: readonly number[]): MetaRow | undefined {
  try {
    const row = prepared(database, `SELECT ${META_COLUMNS} FROM meta`).safeIntegers().get();
    return row as MetaRow | undefined;
  } catch (error) {
    // Only a schema error may continue: from a corrupt row SQLite would still read the first
    // columns, with wrong values.
    if ((error as { code?: unknown }).code !== 'SQLITE_ERROR') throw error;
    // Another format may have other columns, but every format has this one.
    const format = database.prepare('SELECT format_version FROM meta').pluck().get();
    if (typeof format !== 'number' || formats.includes(format as number)) throw error;
    throw otherFormat(database, format as number);
  }
}

type MetaRow = Record<keyof BooksMeta | 'crc', bigint | string | Uint8Array | null>;

/**
 * Whether each column of the `meta` row has its declared type. SQLite checks STRICT tables on
 * writes, but not on reads. No later format may change these types.
 */
function hasItsTypes({ clusterId, digest, membership, slots, ...integers }: MetaRow): boolean {
  return (
    [clusterId, digest].every((text) => typeof text === 'string') &&
    [membership, slots].every((blob) => blob === null || blob instanceof Uint8Array) &&
    Object.values(integers).every((integer) => typeof integer === 'bigint')
  );
}

function metaOf(row: MetaRow): BooksMeta {
  return {
    unit: Number(row.unit),
    clusterId: String(row.clusterId),
    formatVersion: Number(row.formatVersion),
    index: Number(row.index),
    term: Number(row.term),
    lastTimestamp: BigInt(row.lastTimestamp as bigint),
    digest: String(row.digest),
    ruleVersion: Number(row.ruleVersion),
    transferCount: Number(row.transferCount),
    requestedCount: Number(row.requestedCount),
    burntCount: Number(row.burntCount),
    decisionCount: Number(row.decisionCount),
    eventCount: Number(row.eventCount),
    keyGeneration: Number(row.keyGeneration),
    epoch: Number(row.epoch),
    rowSum: Number(row.rowSum),
    burntSum: Number(row.burntSum),
    membership: row.membership as Uint8Array | null,
    slots: row.slots as Uint8Array | null,
  };
}

function foreign(message: string): EvenkeelError {
  return new EvenkeelError('books_foreign', message);
}

function otherFormat({ name }: Database, format: number): EvenkeelError {
  return foreign(
    `${name} has books of format ${format}, this release reads format ${FORMAT_VERSION}`,
  );
}

export function writeMeta(database: Database, meta: BooksMeta): void {
  const tables = tablesOf(database);
  tables.atomically(() => tables.get('meta').track(1, putMetaRow(database, meta)));
}

/** Writes the row of `meta` without updating its Merkle tree, and returns the row's CRC-32. */
function putMetaRow(database: Database, meta: BooksMeta): number {
  const crc = metaCrc(meta);
  const sql = `INSERT OR REPLACE INTO meta VALUES (1, :unit, :clusterId, :formatVersion, :index,
    :term, :lastTimestamp, :digest, :ruleVersion, :transferCount, :requestedCount, :burntCount, :decisionCount,
    :eventCount, :keyGeneration, :epoch,
    :rowSum, :burntSum, :membership, :slots, :crc)`;
  prepared(database, sql).run({ ...meta, crc });
  return crc;
}

function metaCrc(meta: BooksMeta): number {
  const { slots, membership, ...rest } = meta;
  // Sort the fields, so that the checksum doesn't depend on the order of the object's properties.
  const text = Object.entries(rest)
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([name, value]) => `${name} ${value}`)
    .join('\n');
  const nothing = new Uint8Array(0);
  return crc32(slots ?? nothing, crc32(membership ?? nothing, crc32(text)));
}
