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

/** Older books are converted before they are opened (upgrade/convert.ts). */
export const FORMAT_VERSION = 17;

/**
 * Ids are stored big-endian, so that the order of blobs is the order of numbers. Rows have the
 * packed forms of ledger/layout.ts:
 * - transfer_row.row: a block of rows (stored-row.ts). The table has rows of all legs. Sorted runs
 *   (run-tables.ts) lead to them by id and by user data, and have the history of balances.
 * - transfer_id: the burnt ids. `burnt` is 2^32 + the CRC-32 of (id, timestamp), because nothing
 *   else in the books tells what the id was.
 * - account_row.row: ACCOUNT_ROW_WORDS. The handle's word holds the CRC-32 of the row with its
 *   handle, which is rowid - 1. Newer balances may be in account_block.
 * - pending_row: columns, because an index needs them. The CRC-32 is that of the packed row.
 * - opened, decision, channel, seal, event: the whole row, followed by its CRC-32. The events of
 *   notes need no row (read/events.ts).
 * - requested_row.amount: the last words of the row, followed by the CRC-32 of the whole row.
 *
 * All tables are STRICT, so that SQLite's own check names a value whose type was damaged. SQL
 * counts an empty blob as 0, so the row's CRC-32 would not show it.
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

/** `place` numbers the entries of all blocks (account-block.ts), and a block has that of its first. */
const ACCOUNT_BLOCKS = `
  CREATE TABLE account_block (
    place INTEGER PRIMARY KEY,
    block BLOB NOT NULL
  ) STRICT;
`;

/** The one row of the table `meta`. A u64 may pass 2^53, so these are BigInts. */
export interface Meta extends RowSums {
  unit: number;
  clusterId: string;
  formatVersion: number;
  index: number;
  term: number;
  lastTimestamp: bigint;
  digest: string;
  ruleVersion: number;
  transferCount: number;
  /** These counts show a row that a snapshot has lost. */
  requestedCount: number;
  burntCount: number;
  decisionCount: number;
  /** The count is also the sequence of the newest event. */
  eventCount: number;
  keyGeneration: number;
  /** The epoch of the newest seal, or 0 if there is none. */
  epoch: number;
  membership: Uint8Array | null;
  slots: Uint8Array | null;
}

/** Makes the tables of empty books, all or none of them. */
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

/** Throws unless the file holds the books of this unit in this cluster. */
export function assertIdentity(meta: Meta, file: string, unit: number, clusterId: string): void {
  if (meta.clusterId !== clusterId) {
    throw foreign(`${file} belongs to cluster ${meta.clusterId}, not to cluster ${clusterId}`);
  }
  if (meta.unit !== unit) {
    throw foreign(`${file} holds the books of unit ${meta.unit}, not of unit ${unit}`);
  }
}

export function hasSchema(database: Database): boolean {
  const tables = database.prepare('SELECT name FROM sqlite_schema').pluck().all();
  if (tables.includes('meta')) return true;
  const { usedBytes, freeBytes } = pagesOf(database);
  const { size } = statSync(database.name);
  if (tables.length === 0 && size <= Number(database.pragma('page_size', { simple: true })))
    return false;
  // A first page that is not the file's own gives another size.
  if (tables.length === 0 || tables.includes('transfer_row') || size > usedBytes + freeBytes)
    throw corruptBooks(`${database.name}: table meta is missing`);
  throw foreign(`${database.name} is a database, but not the books of a unit`);
}

const META_COLUMNS = `unit, cluster_id AS clusterId, format_version AS formatVersion,
  applied_index AS "index", term, last_timestamp AS lastTimestamp, digest,
  rule_version AS ruleVersion, transfer_count AS transferCount, requested_count AS requestedCount, burnt_count AS burntCount,
  decision_count AS decisionCount, event_count AS eventCount, key_generation AS keyGeneration, epoch, row_sum AS rowSum, burnt_sum AS burntSum, membership, slots, crc`;

/** Throws `books_foreign` unless the books have one of `formats`. */
export function readMeta(database: Database, formats: readonly number[] = [FORMAT_VERSION]): Meta {
  const meta = readUnlisted(database, formats);
  if (meta.formatVersion !== FORMAT_VERSION) return meta;
  // The row must be that of the state which the trees have checked.
  const { inTransaction } = database;
  return tablesOf(database).atomically(() =>
    inTransaction ? meta : readUnlisted(database, formats),
  );
}

/** Checks the row by itself, as books without checksum trees need it. */
function readUnlisted(database: Database, formats: readonly number[]): Meta {
  const row = readMetaRow(database, formats);
  if (row === undefined) throw corruptBooks(`${database.name}: table meta is empty`);
  if (!hasItsTypes(row))
    throw corruptBooks(`${database.name}: table meta has a value of a wrong type`);
  const meta = metaOf(row);
  // A format that has these columns must have this checksum too, or it would pass for damage.
  if (Number(row.crc) !== metaCrc(meta)) {
    throw corruptBooks(`${database.name}: the row of table meta fails its CRC-32`);
  }
  if (!formats.includes(meta.formatVersion)) throw otherFormat(database, meta.formatVersion);
  return meta;
}

/** Gives undefined if the table is empty. */
function readMetaRow(database: Database, formats: readonly number[]): MetaRow | undefined {
  try {
    const row = prepared(database, `SELECT ${META_COLUMNS} FROM meta`).safeIntegers().get();
    return row as MetaRow | undefined;
  } catch (error) {
    // SQLite still reads the first columns of a row that it calls corrupt, but as wrong values.
    if ((error as { code?: unknown }).code !== 'SQLITE_ERROR') throw error;
    // Another format may have other columns, but every format has this one.
    const format = database.prepare('SELECT format_version FROM meta').pluck().get();
    if (typeof format !== 'number' || formats.includes(format as number)) throw error;
    throw otherFormat(database, format as number);
  }
}

type MetaRow = Record<keyof Meta | 'crc', bigint | string | Uint8Array | null>;

/**
 * SQLite checks the types of a STRICT table when it is written, and not when it is read. No later
 * format may give one of these columns another type.
 */
function hasItsTypes({ clusterId, digest, membership, slots, ...integers }: MetaRow): boolean {
  return (
    [clusterId, digest].every((text) => typeof text === 'string') &&
    [membership, slots].every((blob) => blob === null || blob instanceof Uint8Array) &&
    Object.values(integers).every((integer) => typeof integer === 'bigint')
  );
}

function metaOf(row: MetaRow): Meta {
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

export function writeMeta(database: Database, meta: Meta): void {
  const tables = tablesOf(database);
  tables.atomically(() => tables.get('meta').list(1, putMetaRow(database, meta)));
}

/** Gives the row's CRC-32. */
function putMetaRow(database: Database, meta: Meta): number {
  const crc = metaCrc(meta);
  const sql = `INSERT OR REPLACE INTO meta VALUES (1, :unit, :clusterId, :formatVersion, :index,
    :term, :lastTimestamp, :digest, :ruleVersion, :transferCount, :requestedCount, :burntCount, :decisionCount,
    :eventCount, :keyGeneration, :epoch,
    :rowSum, :burntSum, :membership, :slots, :crc)`;
  prepared(database, sql).run({ ...meta, crc });
  return crc;
}

function metaCrc(meta: Meta): number {
  const { slots, membership, ...rest } = meta;
  // Two objects with the same fields may list them in different orders, so the checksum sorts them.
  const text = Object.entries(rest)
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([name, value]) => `${name} ${value}`)
    .join('\n');
  const nothing = new Uint8Array(0);
  return crc32(slots ?? nothing, crc32(membership ?? nothing, crc32(text)));
}
