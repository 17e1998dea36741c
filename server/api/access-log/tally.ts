import type { RecordEntry } from './format.ts';
import { TALLY_LINES_MAX, TALLY_LINES_PER_CALLER_MAX } from './limits.ts';

export const LEFT_OUT = 'left_out';

/**
 * Returns a placeholder entry for records that were dropped, which keeps only their time and count.
 */
export function leftOut({ time, count }: RecordEntry, who = '', from = ''): RecordEntry {
  return { time, who, from, call: '', detail: '', outcome: LEFT_OUT, count };
}

/**
 * Aggregates equal access-log records into a bounded number of entries with counts. Overflow goes
 * into `left_out` entries, so the total count is always exact.
 */
export class RecordTally {
  readonly #entries = new Map<string, RecordEntry>();
  readonly #linesByCaller = new Map<string, number>();

  get isEmpty(): boolean {
    return this.#entries.size === 0;
  }

  add(entry: RecordEntry): void {
    if (this.#merge(entry)) return;
    const caller = JSON.stringify([entry.who, entry.from]);
    const lines = this.#linesByCaller.get(caller) ?? 0;
    const own = lines < TALLY_LINES_PER_CALLER_MAX ? entry : leftOut(entry, entry.who, entry.from);
    if (this.#merge(own)) return;
    const kept = this.#entries.size < TALLY_LINES_MAX ? own : leftOut(entry);
    if (this.#merge(kept)) return;
    this.#entries.set(keyOf(kept), { ...kept });
    this.#linesByCaller.set(caller, lines + 1);
  }

  /** Removes and returns all entries, each with the time of its first record. */
  take(): RecordEntry[] {
    const entries = [...this.#entries.values()];
    this.#entries.clear();
    this.#linesByCaller.clear();
    return entries;
  }

  /** Reinserts entries whose write failed, ahead of those added since. */
  putBack(entries: readonly RecordEntry[]): void {
    for (const entry of [...entries, ...this.take()]) this.add(entry);
  }

  #merge(entry: RecordEntry): boolean {
    const existing = this.#entries.get(keyOf(entry));
    if (existing !== undefined) existing.count += entry.count;
    return existing !== undefined;
  }
}

function keyOf({ who, from, call, detail, outcome }: RecordEntry): string {
  return JSON.stringify([who, from, call, detail, outcome]);
}
