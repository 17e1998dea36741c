import { crc32 } from 'node:zlib';
import type { Database } from 'better-sqlite3';
import { BooksCorruption } from '../file/checksums/corruption-error.ts';
import { prepared } from '../file/checksums/prepared.ts';
import { tableOf } from '../file/checksums/tables.ts';
import { keyAfter, type RunKey } from './entries.ts';

/**
 * A sorted run of an LSM index, whose keys are an indexed value and a timestamp. Runs are listed
 * oldest first, and a value's entries are in time order across them.
 */
export interface SortedRun {
  readonly number: number;
  count: number;
  /** The run's smallest key. Empty while it has no entries. */
  first: number[];
  /** The run's greatest key so far. Empty while it has no entries. */
  last: number[];
  /**
   * Lower bound of the entries' timestamps, as their high 32 bits. A search skips runs outside its
   * time range.
   */
  since: number;
  /** Upper bound of the entries' timestamps, as their high 32 bits. */
  until: number;
  /**
   * The runs being compacted into this run, which still hold the entries after `last`. Empty once
   * the compaction is done.
   */
  inputs: SortedRun[];
  /**
   * Number of the cluster-wide snapshot up to which archived entries are filtered out of this run.
   * Undefined unless archiving created the run.
   */
  pruned?: number;
  /**
   * Progress of archiving, which copies one input run into this run without the archived entries:
   * the last key processed. The input still holds the entries after it. Undefined otherwise.
   */
  through?: number[] | undefined;
}

/** The manifest of the LSM indexes: the sorted runs of each index by its name, oldest first. */
export interface RunList {
  /** The next unused number for a run or a block. Numbers are never reused. */
  nextNumber: number;
  readonly runs: Record<string, SortedRun[]>;
}

/**
 * The live part of a sorted run: its keys from `start` through `last`. Any keys before `start` have
 * been compacted into another run.
 */
export interface RunSpan {
  readonly run: SortedRun;
  readonly start: Uint32Array;
  readonly last: Uint32Array;
}

const COUNT = 'SELECT transfer_count FROM meta';

export function readList(database: Database): RunList {
  const [, transferCount, list, crc] = tableOf(database, 'run_list').only();
  const damage = (text: string) => new BooksCorruption(database.name, 'run_list', text);
  if (typeof list !== 'string' || crc32(list) !== Number(crc))
    throw damage('its row fails its CRC-32');
  if (Number(transferCount) !== prepared(database, COUNT).pluck().get())
    throw damage('its row is of another commit than that of table meta');
  return JSON.parse(list) as RunList;
}

/** Stores the manifest of the LSM indexes. SQLite writes no page if it is unchanged. */
export function writeList(database: Database, list: RunList, transferCount: number): void {
  const text = JSON.stringify(list);
  tableOf(database, 'run_list').put(1, transferCount, text, crc32(text));
}

/**
 * Returns the live key ranges of these runs and of their compaction inputs, which together contain
 * every entry once. For any one value, they are in time order.
 */
export function spansOf(runs: readonly SortedRun[]): RunSpan[] {
  return runs.flatMap((run) => [
    ...(run.count > 0 ? [spanOf(run, run.first)] : []),
    ...inputSpans(run),
  ]);
}

export function inputSpans({ inputs, last: runLast, through }: SortedRun): RunSpan[] {
  const last = through ?? runLast;
  return inputs.map((input) => spanOf(input, last.length === 0 ? input.first : keyAfter(last)));
}

function spanOf(run: SortedRun, start: RunKey): RunSpan {
  return { run, start: Uint32Array.from(start), last: Uint32Array.from(run.last) };
}
