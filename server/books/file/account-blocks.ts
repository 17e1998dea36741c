import type { Database } from 'better-sqlite3';
import { type AccountBlock, checkBlock } from './account-block.ts';
import { BooksCorruption } from './checksums/corruption-error.ts';
import type { KeyRange } from './checksums/table.ts';
import { tableOf } from './checksums/tables.ts';

// Reads the table account_block, an append-only log of account balances. A commit appends the
// balances that it changes, so that they share few pages. An account's newest entry overrides the
// balances in its account_row.

export const BLOCKS_TABLE = 'account_block';
/**
 * Number of entries per read in a backward scan. Each batch is read forwards and then reversed,
 * because disks read ahead only forwards.
 */
const BATCH_ENTRIES = 200_000;

/**
 * A range of entry positions in the log of balances (account_block): `first` is included, `next` is
 * not.
 */
export interface EntrySpan {
  readonly first: number;
  readonly next: number;
}

export function readSpan(database: Database): EntrySpan {
  const [oldest] = blocksOf(database, {});
  const newest = newestBlock(database);
  return { first: oldest?.position ?? 0, next: newest ? newest.position + newest.count : 0 };
}

/**
 * Yields the blocks of balances from position `first` to the end of the table. Throws if there is a
 * gap, or the table does not end at `next`.
 */
export function* oldestFirst(
  database: Database,
  { first, next }: EntrySpan,
): Generator<AccountBlock> {
  let end = first;
  for (const block of blocksOf(database, { start: [first] })) {
    if (block.position !== end) throw gap(database, end, block.position);
    end += block.count;
    yield block;
  }
  if (end !== next) throw gap(database, end, next);
}

/** Yields all blocks of balances, newest first. Throws unless they cover exactly the given span. */
export function* newestFirst(
  database: Database,
  { first, next }: EntrySpan,
): Generator<AccountBlock> {
  let begin = next;
  for (let end = next, isLast = false; !isLast; end -= BATCH_ENTRIES) {
    isLast = end - BATCH_ENTRIES <= first;
    const start = isLast ? undefined : [end - BATCH_ENTRIES];
    const batch = [...blocksOf(database, { start, end: end === next ? undefined : [end - 1] })];
    if (batch.length === 0) break;
    for (const block of batch.reverse()) {
      if (block.position + block.count !== begin)
        throw gap(database, block.position + block.count, begin);
      begin = block.position;
      yield block;
    }
  }
  if (begin !== first) throw gap(database, first, begin);
}

/** Returns the last block of the table account_block, or null if the table is empty. */
export function newestBlock(database: Database): AccountBlock | null {
  const [block] = blocksOf(database, { reversed: true });
  return block ?? null;
}

function* blocksOf(database: Database, range: KeyRange): Generator<AccountBlock> {
  for (const [place, stored] of tableOf(database, BLOCKS_TABLE).each<[bigint, Buffer]>(range)) {
    const block = checkBlock(Number(place), stored);
    if (block === null) {
      throw new BooksCorruption(database.name, BLOCKS_TABLE, `block ${place} fails its CRC-32`);
    }
    yield block;
  }
}

function gap({ name }: Database, from: number, to: number): BooksCorruption {
  const text =
    from < to
      ? `the entries from place ${from} to ${to - 1} are missing`
      : `the entries from place ${to} to ${from - 1} are doubled`;
  return new BooksCorruption(name, BLOCKS_TABLE, text);
}
