/**
 * Number of access-log lines that are written together and share a sync. The log queues at most
 * WRITES_WAITING_MAX per caller.
 */
const LINES_TOGETHER = 128;

type WriteLine = (detail: string, outcome: string) => Promise<void>;

/**
 * Logs the sensitive actions of one call, such as account freezes or loan write-offs, in the access
 * log. Each action gets a `begun` line before it runs, and a line with its outcome afterwards.
 */
export class PairedLines {
  /** Resolves once all `begun` lines are written, or rejects with `access_log_failed`. */
  readonly begun: Promise<void>;
  readonly #write: WriteLine;
  readonly #details: readonly string[];
  /**
   * Indexes of the actions whose start was logged. Only these get a line with their outcome, so
   * that a caller over its quota adds nothing to the log.
   */
  readonly #written: number[] = [];

  constructor(write: WriteLine, details: readonly string[]) {
    this.#write = write;
    this.#details = details;
    this.begun = inGroups([...details.keys()], async (i) => {
      await write(details[i]!, 'begun');
      this.#written.push(i);
    });
  }

  /**
   * Writes the outcome lines. Never rejects: it is too late to refuse the call, and the log reports
   * its own failures.
   */
  async end(outcomeOf: (index: number) => string): Promise<void> {
    await this.begun.catch(() => {});
    await inGroups(this.#written, (i) => this.#write(this.#details[i]!, outcomeOf(i))).catch(
      () => {},
    );
  }
}

/**
 * Calls `write` for each item, LINES_TOGETHER at a time. After a failure it waits for the rest of
 * the group before rejecting, because the log may accept only some of it.
 */
export async function inGroups<Item>(
  items: readonly Item[],
  write: (item: Item) => Promise<void>,
): Promise<void> {
  for (let from = 0; from < items.length; from += LINES_TOGETHER) {
    const lines = items.slice(from, from + LINES_TOGETHER).map((item) => write(item));
    await Promise.allSettled(lines);
    await Promise.all(lines);
  }
}
