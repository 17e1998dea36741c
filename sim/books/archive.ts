import { partsOf } from '../../ledger/audit/base.ts';
import { Hasher } from '../../ledger/audit/hasher.ts';
import { BurntRowWord, HistoryRowWord, TransferRowWord } from '../../ledger/layout.ts';
import { type BooksChunk, COPY_ROW_WORDS, CopyTable } from '../../server/core/books/copy.ts';
import { computeBase } from '../../server/core/books/new-base.ts';
import { sequenceOfNote } from '../../server/core/books/notes.ts';
import { type BaseExtent, Retention } from '../../server/core/books/retention.ts';
import { pick } from '../../server/core/books/row.ts';
import { safeIntegerAt, u64At } from '../../server/core/words.ts';
import { chunksOfBase } from './base.ts';
import type { BooksTables } from './tables.ts';

export const SALT_KEY = new Uint8Array(32).fill(7);

type Test = (table: number, rows: Uint32Array, at: number) => boolean;

/** The rows of these tables have their row timestamp at this word. */
const TIME_WORD: Readonly<Record<number, number>> = {
  [CopyTable.transfers]: TransferRowWord.rowTimestamp,
  [CopyTable.pendings]: 0,
  [CopyTable.requested]: 0,
  [CopyTable.history]: HistoryRowWord.rowTimestamp,
  [CopyTable.burnt]: BurntRowWord.timestamp,
  [CopyTable.keptIds]: 4,
};
/** What stays of these tables goes into those of a copy, in this order. */
const KEPT_AS = new Map<number, number>([
  [CopyTable.transfers, CopyTable.keptTransfers],
  [CopyTable.requested, CopyTable.keptRequested],
  [CopyTable.keptIds, CopyTable.keptIds],
  [CopyTable.notes, CopyTable.keptNotes],
]);

let hasher: Hasher | null = null;

/** All logs of the process share one. */
export function sharedHasher(): Hasher {
  hasher ??= new Hasher();
  return hasher;
}

/**
 * Does the next step towards the horizon, in the order of the SQLite books: it makes the base, deletes
 * notes and the older rows, then the other rows, and then all that has led to them.
 */
export function archiveStep(tables: BooksTables): BooksTables {
  const { base, stepsLeft } = tables.archive;
  if (base === null || tables.archive.lacksBase) return withBase(tables);
  const stays = staying(tables, base);
  const { transfers, notes } = CopyTable;
  const waits: Test = (table, rows, at) =>
    table === transfers
      ? stepsLeft === 3 && at > rows.length / 2
      : table !== notes && stepsLeft > 1;
  const left = tables.with(select(tables.dump(), (...row) => waits(...row) || stays(...row)));
  left.archive.stepsLeft = stepsLeft - 1;
  return left;
}

/** A copy begins with these chunks if its source has a newer base. */
export function baseChunks(tables: BooksTables): BooksChunk[] {
  const { base, stored } = tables.archive;
  return [...chunksOfBase(base!, [...partsOf(stored!)]), ...keptChunks(tables, base!)];
}

function withBase(tables: BooksTables): BooksTables {
  const { base: former, stored, horizon } = tables.archive;
  const chunks = computeBase({
    horizon: horizon!,
    former,
    stored,
    source: { read: (after, limit) => tables.readAudit(after, limit) },
    saltKey: SALT_KEY,
    hasher: sharedHasher(),
    rows: (extent) =>
      select(tables.copyOut(former?.horizon.row ?? 0n, former?.eventCount ?? 0), behind(extent)),
    kept: (extent) => keptChunks(tables, extent),
  });
  for (const chunk of chunks) tables.archive.put(chunk);
  return tables;
}

function keptChunks(tables: BooksTables, extent: BaseExtent): BooksChunk[] {
  const [isBehind, stays] = [behind(extent), staying(tables, extent)];
  const all = select(tables.dump(), (...row) => isBehind(...row) && stays(...row));
  return [...KEPT_AS].flatMap(([from, table]) =>
    all.filter((chunk) => chunk.table === from).map(({ rows }) => ({ table, rows })),
  );
}

function behind({ horizon, eventCount }: BaseExtent): Test {
  return (table, rows, at) => {
    if (table === CopyTable.events) return safeIntegerAt(rows, at) <= eventCount;
    if (table === CopyTable.notes) return sequenceOfNote(rows, at) <= eventCount;
    return table in TIME_WORD && u64At(rows, at + TIME_WORD[table]!) <= horizon.row;
  };
}

function staying(tables: BooksTables, extent: BaseExtent): Test {
  const [isBehind, kept] = [behind(extent), new Retention(extent, tables, tables.pendings)];
  return (table, rows, at) => {
    if (!isBehind(table, rows, at)) return true;
    if (table === CopyTable.transfers) return kept.hasRow(rows, at);
    if (table === CopyTable.notes) return kept.hasNote(rows, at);
    if (table === CopyTable.keptIds || table === CopyTable.burnt) return kept.hasId(rows, at);
    if (table === CopyTable.events || table === CopyTable.history) return false;
    const [row = null] = tables.rowsAt(rows.subarray(at, at + 2));
    return row !== null && kept.hasRow(row, 0);
  };
}

function select(chunks: readonly BooksChunk[], test: Test): BooksChunk[] {
  return chunks.flatMap(({ table, rows }) => {
    const words = table === CopyTable.baseParts ? rows.length : COPY_ROW_WORDS[table]!;
    const picked = pick(rows, words, (at) => test(table, rows, at));
    return picked.length === 0 ? [] : [{ table, rows: picked }];
  });
}
