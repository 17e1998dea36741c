import type { Caller } from './caller.ts';

/** So many lines share a sync. The log takes only WRITES_WAITING_MAX at once from a caller. */
const LINES_TOGETHER = 128;

/** Gives each decision of a call a `begun` line in the access log, and then one with its outcome. */
export class PairedLines {
  /** Rejects with `access_log_failed` unless all `begun` lines are on disk. */
  readonly begun: Promise<void>;
  readonly #caller: Caller;
  readonly #details: readonly string[];
  /** Only these get an outcome, so that a caller without room in the log adds nothing to it. */
  readonly #written: number[] = [];

  constructor(caller: Caller, details: readonly string[]) {
    this.#caller = caller;
    this.#details = details;
    this.begun = inGroups([...details.keys()], async (i) => {
      await caller.writeLine(details[i]!, 'begun');
      this.#written.push(i);
    });
  }

  /** Never rejects: what was done can't be refused any more, and the log tells of its own failure. */
  async end(outcomeOf: (index: number) => string): Promise<void> {
    await this.begun.catch(() => {});
    await inGroups(this.#written, (i) =>
      this.#caller.writeLine(this.#details[i]!, outcomeOf(i)),
    ).catch(() => {});
  }
}

/** The log may take only a part of a group, so a failure waits for the rest. */
async function inGroups(
  indexes: readonly number[],
  write: (index: number) => Promise<void>,
): Promise<void> {
  for (let from = 0; from < indexes.length; from += LINES_TOGETHER) {
    const lines = indexes.slice(from, from + LINES_TOGETHER).map(write);
    await Promise.allSettled(lines);
    await Promise.all(lines);
  }
}
