import type { CheckedFile } from '../file/checked-file.ts';
import { compare, INDEXES, type Index, timestampOf } from '../runs/entries.ts';
import type { Span } from '../runs/list.ts';
import { RunReader } from '../runs/reader.ts';
import { keyBytes, RunStore } from '../runs/store.ts';
import { checkedAfter } from './chunk.ts';
import { differ, mustEqual } from './difference.ts';

/**
 * Checks the sorted runs by themselves, and finds entries in them for the checks of the rows. Use
 * it within one transaction.
 */
export class RunCheck {
  readonly #file: CheckedFile;
  readonly #reader: RunReader;
  readonly #counts = new Map<Index, number>();
  #segments = 0;
  #blocks = 0;

  constructor(file: CheckedFile) {
    this.#file = file;
    this.#reader = new RunReader(file.database);
    this.#reader.reading(() => this.#checkAll());
  }

  /** Counts the entries after the base in all runs of the index. */
  count(index: Index): number {
    return this.#counts.get(index) ?? 0;
  }

  /** Gives the entry with this key, as a reader finds it. */
  find(index: Index, key: Uint32Array): Uint32Array | undefined {
    return this.#reader.find(index, { low: key, high: key, limit: 1, reversed: false })[0];
  }

  #checkAll(): void {
    const { database } = this.#file;
    const store = new RunStore(database);
    for (const index of INDEXES) {
      for (const span of this.#reader.spans(index)) this.#checkSpan(store, index, span);
    }
    const rowsOf = (table: string) =>
      database.prepare(`SELECT count(*) FROM ${table}`).pluck().get() as number;
    mustEqual('run_segment', 'number of rows', this.#segments, rowsOf('run_segment'));
    mustEqual('run_block', 'number of rows', this.#blocks, rowsOf('run_block'));
  }

  #checkSpan(store: RunStore, index: Index, span: Span): void {
    const { keyWords, entryWords } = index;
    const { number } = span.run;
    const row = this.#file.database.prepare(
      'SELECT 1 FROM run_segment WHERE run = ? AND last_key = ?',
    );
    for (const { last } of store.segments(index, span)) {
      const key = keyBytes(last);
      const name = `run ${number} up to ${key.toString('hex')}`;
      if (row.get(number, key) === undefined) differ('run_segment', name, 'a row', 'none');
      this.#segments += 1;
    }
    const after = checkedAfter(this.#file);
    let count = this.count(index);
    let before: Uint32Array | null = null;
    for (const part of store.parts(index, span)) {
      const { first, last, place } = part.fence;
      if (before !== null && compare(before, 0, first, 0, keyWords) >= 0) {
        differ('run_segment', `block ${place}`, 'keys after those of the block before', 'others');
      }
      before = last;
      const entries = store.entries(index, [part], span.last);
      count += entries.length / entryWords;
      for (let at = 0; span.run.since <= after >> 32n && at < entries.length; at += entryWords) {
        if (timestampOf(index, entries, at) <= after) count -= 1;
      }
      this.#blocks += 1;
    }
    this.#counts.set(index, count);
  }
}
