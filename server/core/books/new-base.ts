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
import { type BooksBase, encodeBase, encodeBaseParts, KeptTotals } from './base.ts';
import type { BaseExtent } from './retention.ts';
import { filterRows } from './row.ts';
import {
  type BooksChunk,
  SNAPSHOT_CHUNK_BYTES,
  SNAPSHOT_ROW_WORDS,
  SnapshotTable,
} from './snapshot.ts';
import { SnapshotTotals } from './snapshot-totals.ts';

/**
 * Archiving deletes old rows, and stores a summary of them (the base) instead. This is the input
 * for computing the next summary, which covers the rows up to the cut-off `horizon`.
 */
export interface BaseSource {
  readonly horizon: Horizon;
  readonly previous: BooksBase | null;
  readonly stored: StoredBase | null;
  readonly source: AuditSource;
  readonly saltKey: Uint8Array;
  readonly hasher: Hasher;
  /** Returns the immutable rows between the previous archive cut-off and the new one. */
  rows(extent: BaseExtent): Iterable<BooksChunk>;
  /** Returns the rows from before the new archive cut-off that are exempt from deletion. */
  kept(extent: BaseExtent): Iterable<BooksChunk>;
}

/**
 * Archiving deletes old rows, and stores a summary of them (the base) instead. Computes that
 * summary for a new cut-off, and yields it as chunks to store: first the audit log's data, then the
 * old rows that are newly exempt from deletion, and last the chunk that activates the summary.
 * Throws `audit_differs` if the rows don't match the backup that holds the archive.
 */
export function* computeBase(books: BaseSource): Generator<BooksChunk> {
  const { horizon, previous } = books;
  const seal = yield* partChunks(makeBase(books, books.stored, horizon));
  const extent = { horizon, eventCount: seal.cursor.event, notesFrom: oldestOpen(seal.content) };
  const none = { transferCount: 0, requestedCount: 0, eventCount: 0, rowSum: 0 };
  const totals = new SnapshotTotals({
    ...(previous ?? none),
    lastRowTimestamp: previous?.horizon.row ?? 0n,
  });
  for (const chunk of books.rows(extent)) {
    totals.add(chunk);
    yield emptyChunk();
  }
  const kept = new KeptTotals();
  for (const chunk of books.kept(extent)) {
    kept.add(chunk.rows, SNAPSHOT_ROW_WORDS[chunk.table]!);
    const isNew = (at: number) => previous?.horizon.covers(chunk.rows, at) !== true;
    const isRows = chunk.table === SnapshotTable.keptTransfers;
    yield isRows
      ? { ...chunk, rows: filterRows(chunk.rows, TRANSFER_ROW_WORDS, isNew) }
      : emptyChunk();
  }
  const { epoch: sealEpoch, accountCount, generation: keyGeneration } = seal;
  const counts = { keptCount: kept.keptCount, keptSum: kept.keptSum, accountCount };
  const base = { ...totals.rows, ...extent, ...counts, sealEpoch, keyGeneration };
  yield { table: SnapshotTable.base, rows: encodeBase(base) };
}

/**
 * When old rows are archived, the audit log keeps summary records of them (BasePart). Packs those
 * records into chunks for storing or sending. An empty array from `groups` yields a chunk too,
 * perhaps an empty one, so that the caller regains control during long work.
 */
export function* partChunks<T>(groups: Iterator<BasePart[], T>): Generator<BooksChunk, T> {
  const parts: BasePart[] = [];
  for (let bytes = 0; ;) {
    const next = groups.next();
    for (const part of next.done ? [] : next.value) {
      parts.push(part);
      bytes += part.words.byteLength;
    }
    if (next.done || next.value.length === 0 || bytes >= SNAPSHOT_CHUNK_BYTES / 2) {
      yield { table: SnapshotTable.baseParts, rows: encodeBaseParts(parts.splice(0)) };
      bytes = 0;
    }
    if (next.done) return next.value;
  }
}

/**
 * Returns the time from which archiving must keep remittance information, because its transfers
 * were unfinished at the cut-off. That is the timestamp of the oldest in-flight cross-shard
 * transfer that this shard started, according to the balance snapshot `content`, or 2^63 - 1 if
 * there is none.
 * Transfers that other shards started don't count: their remittance information is stored there,
 * and they may be older than what is already deleted.
 */
function oldestOpen(content: Uint32Array): bigint {
  const { opened } = readSeal(content);
  let oldest = 2n ** 63n - 1n;
  for (let at = 0; at < opened.length; at += OPEN_ROW_WORDS) {
    const timestamp = u64At(opened, at + OpenRowWord.record + TransferWord.timestamp);
    if (timestamp < oldest && opened[at + OpenRowWord.requester] === 0) oldest = timestamp;
  }
  return oldest;
}

function emptyChunk(): BooksChunk {
  return { table: SnapshotTable.baseParts, rows: new Uint32Array(0) };
}
