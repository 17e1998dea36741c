import { setTimeout as sleep } from 'node:timers/promises';
import type { EvenkeelClient } from '../../client/index.ts';

/** Delay before a failed request to drain or restore a zone is retried. */
const RETRY_MS = 500;

/**
 * Plays the operator in a drill: drains and restores zones, retrying until exactly the wanted zones
 * are drained.
 */
export class LiveDrainer {
  readonly client: EvenkeelClient;
  #wanted: readonly string[] = [];
  readonly #drained = new Set<string>();
  #work: Promise<void> = Promise.resolve();
  #closed = false;
  /** Number of completed drains, by zone name. */
  readonly drains = new Map<string, number>();

  constructor(client: EvenkeelClient) {
    this.client = client;
  }

  /**
   * Sets the zones that should be drained, and drains or restores zones in the background to match.
   */
  setDrained(zones: readonly string[]): void {
    this.#wanted = zones;
    this.#work = this.#work.then(() => this.#step());
  }

  /** Whether exactly the wanted zones are drained. */
  get isDone(): boolean {
    const { size } = this.#drained;
    return size === this.#wanted.length && this.#wanted.every((zone) => this.#drained.has(zone));
  }

  close(): void {
    this.#closed = true;
  }

  async #step(): Promise<void> {
    while (!this.#closed && !this.isDone) {
      try {
        for (const zone of this.#wanted.filter((name) => !this.#drained.has(name))) {
          await this.client.drainZone(zone);
          this.#drained.add(zone);
          this.drains.set(zone, (this.drains.get(zone) ?? 0) + 1);
        }
        for (const zone of [...this.#drained].filter((name) => !this.#wanted.includes(name))) {
          await this.client.restoreZone(zone);
          this.#drained.delete(zone);
        }
      } catch {
        await sleep(RETRY_MS);
      }
    }
  }
}
