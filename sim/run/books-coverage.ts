import { prepared } from '../../server/books/file/checksums/prepared.ts';
import { ROW_COUNT } from '../../server/books/file/stored-row.ts';
import { readList, type SortedRun } from '../../server/books/runs/list.ts';
import type { BooksTables } from '../books/tables.ts';

const ROWS = `SELECT coalesce(sum(${ROW_COUNT}), 0) FROM transfer_row`;

/** State of a replica's SQLite file when it was last inspected. `index` is its last log index. */
interface FileState {
  readonly index: number;
  /** Number of entries in each sorted run of the LSM indexes, by run number. */
  readonly runs: ReadonlyMap<number, number>;
}

/**
 * Coverage counters of the storage engine in one run, such as LSM compactions and lost commits. A
 * path whose counter stays 0 was not tested.
 */
export class BooksCoverage {
  readonly counts = {
    'sorted run written': 0,
    'sorted run merged': 0,
    'merge continued by a later commit': 0,
    'books opened during a merge': 0,
    'books opened during archiving': 0,
    'commits lost in a power cut': 0,
    'archived row deleted': 0,
  };
  readonly #seen = new Map<string, FileState>();

  opened(tables: BooksTables): void {
    const { counts } = this;
    const [before, runs] = [this.#seen.get(tables.file), this.#inspect(tables)];
    if (runs.some(({ inputs }) => inputs.length > 1)) counts['books opened during a merge'] += 1;
    if (tables.isArchiving) counts['books opened during archiving'] += 1;
    if (tables.committedIndex < (before?.index ?? 0)) counts['commits lost in a power cut'] += 1;
  }

  committed(tables: BooksTables): void {
    const { counts } = this;
    const gone = new Map(this.#seen.get(tables.file)!.runs);
    for (const { number, count } of this.#inspect(tables)) {
      if (!gone.has(number)) counts['sorted run written'] += 1;
      else if (count > gone.get(number)!) counts['merge continued by a later commit'] += 1;
      gone.delete(number);
    }
    counts['sorted run merged'] += gone.size;
  }

  /** Calls `archive`, which runs some steps of archiving, and counts the rows that it deletes. */
  archiving(tables: BooksTables, archive: () => void): void {
    const rows = prepared(tables.database, ROWS).pluck();
    const before = rows.get() as number;
    archive();
    this.counts['archived row deleted'] += before - (rows.get() as number);
    this.#inspect(tables);
  }

  #inspect({ file, database, committedIndex }: BooksTables): SortedRun[] {
    const runs = Object.values(readList(database).runs).flat();
    const counts = new Map(runs.map(({ number, count }) => [number, count]));
    this.#seen.set(file, { index: committedIndex, runs: counts });
    return runs;
  }
}
