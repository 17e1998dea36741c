import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import type { AuditCursor, AuditSource } from '../../../ledger/audit/source.ts';
import {
  AUDIT_RECORD_WORDS,
  AuditRecordWord,
  RECORD_KIND,
  SealBodyWord,
} from '../../../ledger/audit-layout.ts';
import {
  EVENT_ROW_WORDS,
  EventRowWord,
  RECORD_WORDS,
  REQUESTED_ROW_WORDS,
  RequestedRowWord,
  TRANSFER_ROW_WORDS,
  TransferRowWord,
} from '../../../ledger/layout.ts';
import type { WriteBatch } from '../../../ledger/write-batch.ts';
import { u64At } from '../words.ts';
import { WriteBatchMaker } from './books.fixture.ts';
import type { Books } from './books.ts';
import { copyBooks, someWriteBatches } from './snapshot.conformance.ts';
import { type BooksUnderTest, commit } from './under-test.conformance.ts';

const UNIT = 6;
const BEGINNING: AuditCursor = { row: 0n, event: 0 };

export interface AuditedBooks extends BooksUnderTest {
  /** Reads the books of an open unit as another program would. */
  audit(unit: number): AuditSource;
}

/**
 * The contract of AuditSource: what was written back is returned as the records of the unit's audit
 * log.
 */
export function describeAudit(name: string, make: () => AuditedBooks): void {
  describe(`${name} are read for the audit log`, () => {
    let hosts: AuditedBooks[];
    let books: Books;
    let source: AuditSource;
    beforeEach(() => {
      hosts = [make()];
      books = hosts[0]!.open(UNIT);
      source = hosts[0]!.audit(UNIT);
    });
    afterEach(() => Promise.all(hosts.map((host) => host.dispose())));

    test('empty books have no records', () => {
      const { records, contents, cursor } = source.read(BEGINNING, 10);
      expect([records.length, contents, cursor]).toEqual([0, [], BEGINNING]);
    });

    test('returns every row and event in order, wherever the reads are split', async () => {
      const writeBatches = someWriteBatches(new WriteBatchMaker(UNIT, { seed: 21 }));
      const expected = writeBatches.flatMap((batch) => expectedOf(batch));
      for (const batch of writeBatches) await commit(books, batch);
      for (const limit of [1, 7, 300, 100_000]) {
        const { records, sizes } = readAll(source, limit);
        expect(records).toEqual(expected);
        expect(
          sizes.every(({ size, isSealed, isLast }) => size === limit || isSealed || isLast),
        ).toBe(true);
      }
    });

    test('a seal comes with its content, whose hash the record has', async () => {
      const maker = new WriteBatchMaker(UNIT, { seed: 22 });
      const batch = maker.next({ accounts: 5, transfers: 10 });
      const seals = batch.seals.slice();
      await commit(books, batch);
      const { records, contents } = source.read(BEGINNING, 1_000);
      const last = records.subarray(-AUDIT_RECORD_WORDS);
      expect(last[AuditRecordWord.head]! >>> 8).toBe(RECORD_KIND.seal);
      expect(contents.length).toBe(1);
      expect(contents[0]!.subarray(0, 20)).toEqual(seals.subarray(4, 24));
      const hashAt = AuditRecordWord.body + SealBodyWord.contentHash;
      const digest = await crypto.subtle.digest('SHA-256', contents[0]!.slice());
      expect(last.slice(hashAt, hashAt + 8)).toEqual(new Uint32Array(digest));
    });

    test('returns later commits too, and nothing before it is committed', async () => {
      const maker = new WriteBatchMaker(UNIT, { seed: 23 });
      await commit(books, maker.next({ accounts: 5, transfers: 20, failedIds: 1 }));
      const first = readAll(source, 9);
      expect(source.read(first.cursor, 9).cursor).toEqual(first.cursor);
      const batch = maker.next({ accounts: 2, transfers: 30, failedIds: 2 });
      const expected = expectedOf(batch);
      await commit(books, batch);
      expect(readAll(source, 9, first.cursor).records).toEqual(expected);
    });

    test('books from a snapshot have the same records, and continue from any cursor', async () => {
      const writeBatches = someWriteBatches(new WriteBatchMaker(UNIT, { seed: 24 }));
      const other = make();
      hosts.push(other);
      const target = other.open(UNIT);
      await commit(target, structuredClone(writeBatches[0]!));
      const copied = other.audit(UNIT);
      const before = readAll(copied, 50);
      for (const batch of writeBatches) await commit(books, batch);
      await copyBooks(books, target, 'own');
      const after = readAll(copied, 50, before.cursor);
      const all = readAll(source, 50);
      expect([...before.records, ...after.records]).toEqual(all.records);
      expect(after.cursor).toEqual(all.cursor);
    });
  });
}

interface BatchSize {
  readonly size: number;
  /** The batch ends with a seal, and may hold no other one. */
  readonly isSealed: boolean;
  readonly isLast: boolean;
}

/** The hash of a seal's content is left out, because the reader computes it by itself. */
function readAll(
  source: AuditSource,
  limit: number,
  from = BEGINNING,
): { records: string[]; sizes: BatchSize[]; cursor: AuditCursor } {
  const records: string[] = [];
  const sizes: BatchSize[] = [];
  let cursor = from;
  for (;;) {
    const batch = source.read(cursor, limit);
    if (batch.records.length === 0) return { records, sizes, cursor };
    for (let at = 0; at < batch.records.length; at += AUDIT_RECORD_WORDS) {
      const record = batch.records.slice(at, at + AUDIT_RECORD_WORDS);
      const hashAt = AuditRecordWord.body + SealBodyWord.contentHash;
      if (record[AuditRecordWord.head]! >>> 8 === RECORD_KIND.seal) {
        record.fill(0, hashAt, hashAt + 8);
      }
      records.push(record.join());
    }
    cursor = batch.cursor;
    const size = batch.records.length / AUDIT_RECORD_WORDS;
    const heads = Array.from({ length: size }, (_, i) => batch.records[i * AUDIT_RECORD_WORDS]!);
    const seal = heads.findIndex((head) => head >>> 8 === RECORD_KIND.seal);
    if (seal >= 0) expect(seal).toBe(size - 1);
    const isLast = source.read(cursor, 1).records.length === 0;
    sizes.push({ size, isSealed: seal >= 0, isLast });
  }
}

/** Returns the expected records, computed naively: everything in the write batch, sorted. */
function expectedOf({ transfers, requested, events }: WriteBatch): string[] {
  const asked = new Map<bigint, Uint32Array>();
  for (let at = 0; at < requested.length; at += REQUESTED_ROW_WORDS) {
    const amount = requested.slice(at + RequestedRowWord.amount, at + REQUESTED_ROW_WORDS);
    asked.set(u64At(requested, at), amount);
  }
  const all: { time: bigint; event: number; text: string }[] = [];
  for (let at = 0; at < transfers.length; at += TRANSFER_ROW_WORDS) {
    const time = u64At(transfers, at + TransferRowWord.rowTimestamp);
    const text = recordText(
      RECORD_KIND.transfer,
      transfers[at + TransferRowWord.kind]!,
      time,
      transfers.subarray(at, at + RECORD_WORDS),
      asked.get(time),
    );
    all.push({ time, event: 0, text });
  }
  for (let at = 0; at < events.length; at += EVENT_ROW_WORDS) {
    if (events[at + EventRowWord.chunk] !== 0) continue;
    const time = u64At(events, at + EventRowWord.rowTimestamp);
    const body = events.subarray(at + EventRowWord.body, at + EVENT_ROW_WORDS);
    const rowKind = events[at + EventRowWord.rowKind]!;
    const text = recordText(events[at + EventRowWord.kind]!, rowKind, time, body);
    all.push({ time, event: events[at]!, text });
  }
  return all
    .sort((a, b) => (a.time === b.time ? a.event - b.event : a.time < b.time ? -1 : 1))
    .map(({ text }) => text);
}

function recordText(
  kind: number,
  rowKind: number,
  time: bigint,
  body: Uint32Array,
  requested: Uint32Array = new Uint32Array(4),
): string {
  const words = [(kind << 8) | 1, rowKind, Number(time & 0xffff_ffffn), Number(time >> 32n)];
  return [...words, ...body, ...requested].join();
}
