import { leafHash } from '../../../ledger/audit/hash.ts';
import { kindAt } from '../../../ledger/audit/log.ts';
import { saltsFrom } from '../../../ledger/audit/salts.ts';
import type { AuditBatch } from '../../../ledger/audit/source.ts';
import {
  AUDIT_RECORD_WORDS,
  AuditRecordWord,
  ENTRY_BYTES,
  RECORD_KIND,
  SALT_BYTES,
  SealBodyWord,
} from '../../../ledger/audit-layout.ts';
import { BooksCorruption } from '../../books/file/checksums/corruption-error.ts';
import type { Books } from '../../core/books/books.ts';
import { AuditBase, type BooksSource } from './base.ts';
import { assertIntact, BooksBehind, blameOf, isSame } from './corruption.ts';
import type { LoggedEntries } from './records.ts';
import type { AuditStore, ReadMark } from './store.ts';

/**
 * What is needed to read one unit's audit log: `store` has the Merkle hashes, and `source`, the
 * unit's database, has the records.
 */
export interface LogWithBooks {
  readonly store: AuditStore;
  readonly source: BooksSource;
  readonly saltKey: Uint8Array;
}

/** A unit's audit log, together with the lookups in the unit's database that an export needs. */
export interface LoggedUnit extends LogWithBooks {
  readonly unit: number;
  /**
   * Returns the time at which this unit booked the transfer, or null if it has not. For an archived
   * transfer it may also return 0 or null.
   */
  rowOf(transfer: bigint): bigint | null;
  /**
   * Returns the account's index in its unit (handle), which is also its number in the audit log, or
   * null if it does not exist.
   */
  handleOf(account: bigint): number | null;
  /**
   * Returns the amount that the client requested for each transfer booked at these timestamps, or
   * null where none is stored because it equals the booked amount.
   */
  requestedAt(timestamps: Uint32Array): (Uint32Array | null)[];
  /** Counts the transfers that the unit has booked after the timestamp `row`. */
  readonly transfersAfter: (row: bigint) => number;
  readonly notes: UnitNotes;
}

/**
 * Reads transfers' remittance information (notes) from a unit's database. The results reflect the
 * current state, including erasures after the exported period.
 */
export type UnitNotes = Pick<Books, 'notesAt' | 'notesBetween' | 'erasuresAfter'>;

export const RECORDS_AT_ONCE = 4_096;
const { body } = AuditRecordWord;

/**
 * Connects an audit log's file to the unit's database (books). The log then reads the summary of
 * archived records from there, and recomputes the leaf hashes that it does not store.
 */
export function attachBooks(log: LogWithBooks): void {
  const { store, source } = log;
  store.base = () => AuditBase.of(source);
  store.tiles.baseTile = (level, number) => store.base()?.tile(level, number) ?? null;
  store.tiles.hashLeaves = (from, to) => hashLeaves(log, from, to);
}

/**
 * Reads the records of the audit log's leaves [from, to) from the unit's database. Throws
 * `archived` if they are archived, and `audit_damaged` if the log's file has a wrong index entry or
 * balance snapshot for them.
 */
export function* entriesOf(log: LogWithBooks, from: number, to: number): Generator<LoggedEntries> {
  const mark = log.store.markBefore(from);
  assertMark(log, mark);
  for (const run of unprovedEntries(log, mark, from, to)) {
    // A seal is always the last record of its batch.
    const last = run.records.subarray(-AUDIT_RECORD_WORDS);
    const leaf = run.first + run.records.length / AUDIT_RECORD_WORDS - 1;
    if (kindAt(last, 0) === RECORD_KIND.seal) assertLeaf(log, leaf, last);
    yield run;
  }
}

export function assertLeaf(log: LogWithBooks, leaf: number, record: Uint32Array): void {
  const hash = leafHash(saltedEntries(log, leaf, record));
  assertIntact(isSame(hash, log.store.tiles.read(0, leaf, 1)), `leaf ${leaf} is not its record's`);
}

/**
 * Verifies an entry (mark) of the sparse index from audit log leaves to positions in the unit's
 * database. Throws `audit_damaged` unless reading on from the previous entry arrives at it.
 */
export function assertMark(log: LogWithBooks, mark: ReadMark): void {
  if (mark.leaf === log.store.firstMark().leaf) return;
  let { leaf, cursor } = checkedMark(log, log.store.markBefore(mark.leaf - 1));
  while (leaf < mark.leaf) {
    const batch = batchAt(log, { leaf, cursor }, mark.leaf);
    leaf += batch.records.length / AUDIT_RECORD_WORDS;
    cursor = batch.cursor;
  }
  const fits = cursor.row === mark.cursor.row && cursor.event === mark.cursor.event;
  assertIntact(fits, `leaf ${leaf} has another place in the books`);
}

/**
 * Returns `mark`, an index entry from the audit log's file, if the unit's database can be read from
 * its position. Otherwise throws `audit_damaged`, because a wrong position makes an intact database
 * look corrupt or archived. Checksum failures can't come from a position, and are blamed on the
 * database.
 */
function checkedMark({ store, source }: LogWithBooks, mark: ReadMark): ReadMark {
  const first = store.firstMark();
  if (mark.leaf <= first.leaf) return mark;
  const text = `the books can't be read from the place of leaf ${mark.leaf}`;
  assertIntact(mark.cursor.event >= first.cursor.event, text);
  try {
    source.read(mark.cursor, 1);
  } catch (error) {
    if (error instanceof BooksCorruption && /checksum|malformed/.test(error.text)) throw error;
    assertIntact(blameOf(error as Error) === null, text);
  }
  return mark;
}

function batchAt({ source }: LogWithBooks, { leaf, cursor }: ReadMark, to: number): AuditBatch {
  const batch = source.read(cursor, Math.min(RECORDS_AT_ONCE, to - leaf));
  if (batch.records.length > 0) return batch;
  throw new BooksBehind(`the books end at leaf ${leaf}, the audit log does not`);
}

function* unprovedEntries(
  log: LogWithBooks,
  mark: ReadMark,
  from: number,
  to: number,
): Generator<LoggedEntries> {
  let { leaf, cursor } = mark;
  while (leaf < to) {
    const batch = batchAt(log, { leaf, cursor }, to);
    const count = batch.records.length / AUDIT_RECORD_WORDS;
    cursor = batch.cursor;
    const skipped = Math.max(0, from - leaf);
    if (skipped < count) {
      const kept = Math.min(count, to - leaf);
      const words = (records: number) => records * AUDIT_RECORD_WORDS;
      const before = contentsIn(batch.records.subarray(0, words(Math.min(skipped, count))));
      const records = batch.records.slice(words(skipped), words(kept));
      completeSeals(log.store, records);
      const contents = batch.contents.slice(before, before + contentsIn(records));
      yield { first: leaf + skipped, records, contents };
    }
    leaf += count;
  }
}

/**
 * Returns audit records as the Merkle tree's leaves were hashed, ENTRY_BYTES each: the salt, then
 * the record. `first` is the first record's leaf index.
 */
export function saltedEntries(
  { saltKey }: Pick<LogWithBooks, 'saltKey'>,
  first: number,
  records: Uint32Array,
): Buffer {
  const count = records.length / AUDIT_RECORD_WORDS;
  const salts = saltsFrom(saltKey, first, count);
  const bytes = new Uint8Array(records.buffer, records.byteOffset, records.byteLength);
  const entries = Buffer.allocUnsafe(count * ENTRY_BYTES);
  const recordBytes = ENTRY_BYTES - SALT_BYTES;
  for (let i = 0; i < count; i += 1) {
    entries.set(salts.subarray(i * SALT_BYTES, (i + 1) * SALT_BYTES), i * ENTRY_BYTES);
    const record = bytes.subarray(i * recordBytes, (i + 1) * recordBytes);
    entries.set(record, i * ENTRY_BYTES + SALT_BYTES);
  }
  return entries;
}

/**
 * Recomputes the Merkle hashes of the leaves [from, to) from the records in the unit's database,
 * because the audit log's file omits most leaf hashes.
 */
function hashLeaves(log: LogWithBooks, from: number, to: number): Uint8Array {
  const hashes: Uint8Array[] = [];
  const mark = checkedMark(log, log.store.markBefore(from));
  for (const { first, records } of unprovedEntries(log, mark, from, to)) {
    const entries = saltedEntries(log, first, records);
    for (let at = 0; at < entries.length; at += ENTRY_BYTES)
      hashes.push(leafHash(entries.subarray(at, at + ENTRY_BYTES)));
  }
  return Buffer.concat(hashes);
}

/**
 * Completes the records of balance snapshots (seals) in place. As read from the unit's database,
 * they are missing the fields that the audit log computes, such as the Merkle roots, so they are
 * replaced by those in the log's file.
 */
function completeSeals(store: AuditStore, records: Uint32Array): void {
  for (let at = 0; at < records.length; at += AUDIT_RECORD_WORDS) {
    if (kindAt(records, at) !== RECORD_KIND.seal) continue;
    const epoch = records[at + body + SealBodyWord.epoch]!;
    const record = store.sealOf(epoch)?.record;
    const hash = body + SealBodyWord.contentHash;
    const fits = record !== undefined && record[hash] === records[at + hash];
    assertIntact(fits, `the seal of epoch ${epoch} is lost, or is not that of the books`);
    records.set(record, at);
  }
}

function contentsIn(records: Uint32Array): number {
  let count = 0;
  for (let at = 0; at < records.length; at += AUDIT_RECORD_WORDS) {
    const kind = kindAt(records, at);
    if (kind === RECORD_KIND.seal || kind === RECORD_KIND.slots) count += 1;
  }
  return count;
}
