/**
 * A new replica receives its source's LSM runs unchanged, which saves it all sorting and
 * compaction. Runs differ between replicas, so all must come from one source, in one part of the
 * snapshot. The source suspends their compaction meanwhile (`Books.holdRuns`), so it needs no open
 * transaction.
 */

import type { Database } from 'better-sqlite3';
import { wordsOf } from '../../../ledger/words.ts';
import { filterRows } from '../../core/books/row.ts';
import { type BooksChunk, SnapshotTable } from '../../core/books/snapshot.ts';
import { snapshotDiffers } from '../../core/books/snapshot-totals.ts';
import { addSums, historySum } from '../../core/books/sum.ts';
import type { CheckedFile } from '../file/checked-file.ts';
import { BooksCorruption } from '../file/checksums/corruption-error.ts';
import type { TableKey } from '../file/checksums/table.ts';
import { tableOf } from '../file/checksums/tables.ts';
import { fitsCrc } from '../runs/block.ts';
import { HISTORY, historyRows, INDEXES, type LsmIndex, timestampOf } from '../runs/entries.ts';
import { type RunList, spansOf, writeList } from '../runs/list.ts';
import { Segment } from '../runs/segment.ts';
import { keyBytes, RunStore } from '../runs/store.ts';
import { firstValues, packValues, type StoredValue, valuesIn } from './stored-values.ts';

/**
 * Yields the LSM indexes as snapshot chunks: the list of runs, then the segments and blocks that
 * existed when `list` was read.
 */
export function* runChunks(file: CheckedFile, list: RunList): Generator<BooksChunk> {
  const text = Buffer.from(JSON.stringify(list));
  yield { table: SnapshotTable.runList, rows: packValues([[0n, text]]) };
  const tables = [
    [SnapshotTable.runSegments, 'run_segment', [list.nextNumber, keyBytes([0])]],
    [SnapshotTable.runBlocks, 'run_block', [list.nextNumber - 1]],
  ] as const;
  for (const [table, name, end] of tables) {
    for (let after: TableKey | undefined; ;) {
      const all = tableOf(file.database, name)
        .each({ after, end })
        .map((row): [...StoredValue, TableKey] => [row[0] as bigint, row.at(-1) as Buffer, row]);
      const values = file.reading(name, () => firstValues(all));
      if (values.length === 0) break;
      for (const [key, bytes] of values) {
        if (!fitsCrc(bytes, Number(key))) throw file.corrupt(name, `row ${key} fails its CRC-32`);
      }
      after = values.at(-1)![2];
      yield { table, rows: packValues(values) };
    }
  }
}

/**
 * Writes the LSM runs received in a snapshot into a file that has none. Throws `copy_differs` if
 * they are corrupt or incomplete.
 */
export class CopiedRuns {
  readonly #database: Database;
  readonly #list: RunList;
  readonly #indexOfRun = new Map<number, LsmIndex>();
  /**
   * Detects missing or surplus data: the number of LSM segments (groups of fence pointers) and
   * blocks received, and the sum of the blocks' ids, minus what the manifest refers to. All must
   * end at 0.
   */
  readonly #unused = { segments: 0, blocks: 0, places: 0 };

  constructor(database: Database, listChunk: Uint32Array) {
    const [[, text] = []] = valuesIn(listChunk);
    this.#database = database;
    this.#list = JSON.parse(String(text)) as RunList;
    for (const index of INDEXES) {
      for (const { run } of this.#spans(index)) this.#indexOfRun.set(run.number, index);
    }
  }

  addSegments(chunk: Uint32Array): void {
    const table = tableOf(this.#database, 'run_segment');
    for (const [run, bytes] of valuesIn(chunk)) {
      const index = this.#indexOfRun.get(Number(run));
      if (index === undefined || !fitsCrc(bytes, Number(run)))
        throw snapshotDiffers(`a segment of run ${run} is corrupt`);
      table.insert(run, keyBytes(new Segment(index, wordsOf(bytes)).last), bytes);
      this.#unused.segments += 1;
    }
  }

  addBlocks(chunk: Uint32Array): void {
    const table = tableOf(this.#database, 'run_block');
    for (const [blockId, bytes] of valuesIn(chunk)) {
      if (!fitsCrc(bytes, Number(blockId)))
        throw snapshotDiffers(`block ${blockId} of a run is corrupt`);
      table.insert(blockId, bytes);
      this.#countBlock(Number(blockId), 1);
    }
  }

  /**
   * Checks that exactly the LSM runs in the manifest have arrived. Returns the sum of the checksums
   * of their past balances after the time `after`, for comparison with the sender's.
   */
  finish(after: bigint): number {
    try {
      return this.#walk(after);
    } catch (error) {
      throw error instanceof BooksCorruption ? snapshotDiffers(error.text) : error;
    }
  }

  #walk(after: bigint): number {
    const store = new RunStore(this.#database);
    let sum = 0;
    for (const index of INDEXES) {
      for (const span of this.#spans(index)) {
        for (const _ of store.segments(index, span)) this.#unused.segments -= 1;
        for (const part of store.blockRefs(index, span)) {
          this.#countBlock(part.fence.blockId, -1);
          if (index !== HISTORY) continue;
          const all = store.entries(index, [part], span.last);
          const later = filterRows(
            all,
            index.entryWords,
            (at) => timestampOf(index, all, at) > after,
          );
          sum = addSums(sum, historySum(historyRows(later)));
        }
      }
    }
    if (Object.values(this.#unused).some((left) => left !== 0))
      throw snapshotDiffers('the sorted runs are not those of their list');
    return sum;
  }

  save(transferCount: number): void {
    writeList(this.#database, this.#list, transferCount);
  }

  #countBlock(blockId: number, sign: 1 | -1): void {
    this.#unused.blocks += sign;
    this.#unused.places = (this.#unused.places + sign * blockId) | 0;
  }

  #spans({ name }: LsmIndex) {
    return spansOf(this.#list.runs[name] ?? []);
  }
}
