import { crc32 } from 'node:zlib';
import type { Database } from 'better-sqlite3';
import { BooksDamage } from '../file/checksums/damage.ts';
import { prepared } from '../file/checksums/prepared.ts';
import { tableOf } from '../file/checksums/tables.ts';
import { type Key, keyAfter } from './entries.ts';

/**
 * A run has entries of one index in the order of their keys. Of two entries with the same value,
 * the older one is never in the later run.
 */
export interface Run {
  readonly number: number;
  count: number;
  first: number[];
  last: number[];
  /** These are the high words of the least and the greatest timestamp. */
  since: number;
  until: number;
  /** While these are being merged into the run, they have its entries after `last`. */
  inputs: Run[];
  /** The run leaves out what is archived behind the base with this epoch. */
  pruned?: number;
  /** While a run is being pruned, its one input has the entries after this key instead. */
  through?: number[] | undefined;
}

/** The list has the runs of each index by its name, oldest first. */
export interface RunList {
  /** No number is given to a run or a block twice. */
  nextNumber: number;
  readonly runs: Record<string, Run[]>;
}

/** A span is the part of a run that has not been merged into another: its keys from `start` on. */
export interface Span {
  readonly run: Run;
  readonly start: Uint32Array;
  readonly last: Uint32Array;
}

const COUNT = 'SELECT transfer_count FROM meta';

export function readList(database: Database): RunList {
  const [, transferCount, list, crc] = tableOf(database, 'run_list').only();
  const damage = (text: string) => new BooksDamage(database.name, 'run_list', text);
  if (typeof list !== 'string' || crc32(list) !== Number(crc))
    throw damage('its row fails its CRC-32');
  if (Number(transferCount) !== prepared(database, COUNT).pluck().get())
    throw damage('its row is of another commit than that of table meta');
  return JSON.parse(list) as RunList;
}

/** SQLite writes no page if the row stays as it is. */
export function writeList(database: Database, list: RunList, transferCount: number): void {
  const text = JSON.stringify(list);
  tableOf(database, 'run_list').put(1, transferCount, text, crc32(text));
}

/** Gives the spans that have all entries of these runs. For each value they are in time order. */
export function spansOf(runs: readonly Run[]): Span[] {
  return runs.flatMap((run) => [
    ...(run.count > 0 ? [spanOf(run, run.first)] : []),
    ...inputSpans(run),
  ]);
}

export function inputSpans({ inputs, last: own, through }: Run): Span[] {
  const last = through ?? own;
  return inputs.map((input) => spanOf(input, last.length === 0 ? input.first : keyAfter(last)));
}

function spanOf(run: Run, start: Key): Span {
  return { run, start: Uint32Array.from(start), last: Uint32Array.from(run.last) };
}
