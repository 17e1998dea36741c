import { type BasePart, makeBase, type StoredBase } from '../../../ledger/audit/base.ts';
import type { Hasher } from '../../../ledger/audit/hasher.ts';
import type { AuditSource } from '../../../ledger/audit/source.ts';
import type { Horizon } from '../../../ledger/horizon.ts';
import {
  OPEN_ROW_WORDS,
  OpenRowWord,
  TRANSFER_ROW_WORDS,
  TransferWord,
} from '../../../ledger/layout.ts';
import { readSeal } from '../../../ledger/state/seals.ts';
import { u64At } from '../words.ts';
import { type BooksBase, encodeBase, encodeParts, KeptTotals } from './base.ts';
import type { BaseExtent } from './retention.ts';
import { pick } from './row.ts';
import {
  type BooksChunk,
  SNAPSHOT_CHUNK_BYTES,
  SNAPSHOT_ROW_WORDS,
  SnapshotTable,
} from './snapshot.ts';
import { SnapshotTotals } from './snapshot-totals.ts';

/** Books that have a horizon, and not its base yet. */
export interface BaseSource {
  readonly horizon: Horizon;
  readonly former: BooksBase | null;
  readonly stored: StoredBase | null;
  readonly source: AuditSource;
  readonly saltKey: Uint8Array;
  readonly hasher: Hasher;
  /** Gives the rows that never change, from the former base up to the new one. */
  rows(extent: BaseExtent): Iterable<BooksChunk>;
  kept(extent: BaseExtent): Iterable<BooksChunk>;
}

/**
 * Computes the base of the horizon. It yields the parts and the newly kept rows, and last the chunk
 * that puts the base in force. Throws `audit_differs` if the rows are not those of the horizon's backup.
 */
export function* computeBase(books: BaseSource): Generator<BooksChunk> {
  const { horizon, former } = books;
  const seal = yield* partChunks(makeBase(books, books.stored, horizon));
  const extent = { horizon, eventCount: seal.cursor.event, notesFrom: oldestOpen(seal.content) };
  const none = { transferCount: 0, requestedCount: 0, eventCount: 0, rowSum: 0 };
  const totals = new SnapshotTotals({
    ...(former ?? none),
    lastRowTimestamp: former?.horizon.row ?? 0n,
  });
  for (const chunk of books.rows(extent)) {
    totals.add(chunk);
    yield nothing();
  }
  const kept = new KeptTotals();
  for (const chunk of books.kept(extent)) {
    kept.add(chunk.rows, SNAPSHOT_ROW_WORDS[chunk.table]!);
    const isNew = (at: number) => former?.horizon.covers(chunk.rows, at) !== true;
    const isRows = chunk.table === SnapshotTable.keptTransfers;
    yield isRows ? { ...chunk, rows: pick(chunk.rows, TRANSFER_ROW_WORDS, isNew) } : nothing();
  }
  const { epoch: sealEpoch, accountCount, generation: keyGeneration } = seal;
  const counts = { keptCount: kept.keptCount, keptSum: kept.keptSum, accountCount };
  const base = { ...totals.rows, ...extent, ...counts, sealEpoch, keyGeneration };
  yield { table: SnapshotTable.base, rows: encodeBase(base) };
}

/** Joins parts to chunks. Where no part comes, an empty chunk shows that the work goes on. */
export function* partChunks<T>(groups: Iterator<BasePart[], T>): Generator<BooksChunk, T> {
  const parts: BasePart[] = [];
  for (let bytes = 0; ; ) {
    const next = groups.next();
    for (const part of next.done ? [] : next.value) {
      parts.push(part);
      bytes += part.words.byteLength;
    }
    if (next.done || next.value.length === 0 || bytes >= SNAPSHOT_CHUNK_BYTES / 2) {
      yield { table: SnapshotTable.baseParts, rows: encodeParts(parts.splice(0)) };
      bytes = 0;
    }
    if (next.done) return next.value;
  }
}

/** A chain from another unit has its notes there, and may be older than notes that are deleted. */
function oldestOpen(content: Uint32Array): bigint {
  const { opened } = readSeal(content);
  let oldest = 2n ** 63n - 1n;
  for (let at = 0; at < opened.length; at += OPEN_ROW_WORDS) {
    const timestamp = u64At(opened, at + OpenRowWord.record + TransferWord.timestamp);
    if (timestamp < oldest && opened[at + OpenRowWord.askedBy] === 0) oldest = timestamp;
  }
  return oldest;
}

function nothing(): BooksChunk {
  return { table: SnapshotTable.baseParts, rows: new Uint32Array(0) };
}
