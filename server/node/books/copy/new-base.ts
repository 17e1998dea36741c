import { type BasePart, makeBase } from '../../../../ledger/audit/base.ts';
import { Hasher } from '../../../../ledger/audit/hasher.ts';
import { Horizon } from '../../../../ledger/horizon.ts';
import {
  OPEN_ROW_WORDS,
  OpenRowWord,
  TRANSFER_ROW_WORDS,
  TransferWord,
} from '../../../../ledger/layout.ts';
import { readSeal } from '../../../../ledger/state/seals.ts';
import { type BooksBase, encodeBase, encodeParts, KeptTotals } from '../../../core/books/base.ts';
import {
  type BooksChunk,
  COPY_CHUNK_BYTES,
  COPY_ROW_WORDS,
  CopyTable,
} from '../../../core/books/copy.ts';
import { CopyTotals } from '../../../core/books/copy-totals.ts';
import { pick } from '../../../core/books/row.ts';
import { u64At } from '../../../core/words.ts';
import { BaseReader } from '../file/base.ts';
import { CheckedFile } from '../file/checked-file.ts';
import { AuditReader } from '../read/audit-reader.ts';
import { Kept } from '../read/kept.ts';
import { TIMESTAMP_MAX } from '../read/stored-rows.ts';
import { CopyRows } from './rows.ts';

/**
 * Computes the base of the horizon that these books have, and yields what `BooksWriter.addToBase`
 * takes. The last chunk puts the base in force. The books may be written meanwhile, but not pruned.
 * Throws `audit_differs` if their rows are not those of the horizon's backup.
 */
export function* newBase(path: string, saltKey: Uint8Array): Generator<BooksChunk> {
  const file = new CheckedFile(path);
  const source = new AuditReader(path);
  try {
    const reader = new BaseReader(file.database);
    const [former, horizon] = [reader.base, new Horizon(reader.horizon!)];
    const log = { saltKey, hasher: new Hasher(), source };
    const seal = yield* partChunks(makeBase(log, former && reader.stored(former), horizon));
    const extent = { horizon, eventCount: seal.cursor.event, notesFrom: oldestOpen(seal.content) };
    const rows = yield* totalsThrough(file, former, extent);
    const kept = new KeptTotals();
    for (const chunk of new Kept(file, extent).chunks()) {
      kept.add(chunk.rows, COPY_ROW_WORDS[chunk.table]!);
      const isNew = (at: number) => former?.horizon.covers(chunk.rows, at) !== true;
      const isRows = chunk.table === CopyTable.keptTransfers;
      yield isRows ? { ...chunk, rows: pick(chunk.rows, TRANSFER_ROW_WORDS, isNew) } : nothing();
    }
    const { epoch: sealEpoch, accountCount, generation: keyGeneration } = seal;
    const base = { ...rows, ...extent, ...kept, sealEpoch, accountCount, keyGeneration };
    yield { table: CopyTable.base, rows: encodeBase(base) };
  } finally {
    source.close();
    file.database.close();
  }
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
    if (next.done || next.value.length === 0 || bytes >= COPY_CHUNK_BYTES / 2) {
      yield { table: CopyTable.baseParts, rows: encodeParts(parts.splice(0)) };
      bytes = 0;
    }
    if (next.done) return next.value;
  }
}

function* totalsThrough(
  file: CheckedFile,
  former: BooksBase | null,
  { horizon, eventCount }: Pick<BooksBase, 'horizon' | 'eventCount'>,
): Generator<BooksChunk, CopyTotals['rows']> {
  const after = former?.horizon.row ?? 0n;
  const none = { transferCount: 0, requestedCount: 0, eventCount: 0, rowSum: 0 };
  const totals = new CopyTotals({ ...(former ?? none), lastRowTimestamp: after });
  const rows = new CopyRows(file);
  for (const chunks of [
    rows.transfers(after, horizon.row, Number.POSITIVE_INFINITY),
    rows.requested(after, horizon.row),
    rows.history(after, horizon.row),
    rows.events(BigInt(former?.eventCount ?? 0), BigInt(eventCount)),
  ]) {
    for (const chunk of chunks) {
      totals.add(chunk);
      yield nothing();
    }
  }
  return totals.rows;
}

function oldestOpen(content: Uint32Array): bigint {
  const { opened } = readSeal(content);
  let oldest = TIMESTAMP_MAX;
  for (let at = 0; at < opened.length; at += OPEN_ROW_WORDS) {
    const timestamp = u64At(opened, at + OpenRowWord.record + TransferWord.timestamp);
    if (timestamp < oldest) oldest = timestamp;
  }
  return oldest;
}

function nothing(): BooksChunk {
  return { table: CopyTable.baseParts, rows: new Uint32Array(0) };
}
