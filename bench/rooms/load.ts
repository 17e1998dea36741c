import type { EvenkeelClient } from '../../client/index.ts';
import { Told } from '../../live/checks/told.ts';
import { Draw } from '../failover/draw.ts';
import type { Asked } from '../failover/gaps.ts';
import { sendAtRate } from '../runner/loops.ts';
import type { RoomsAccounts } from './accounts.ts';

interface LoadOptions {
  readonly clients: readonly EvenkeelClient[];
  readonly accounts: RoomsAccounts;
  readonly units: number;
  readonly perSecond: number;
}

/**
 * Sends transfers at a constant rate, cycling through the units, and records their outcomes and
 * timings. It starts when it is constructed.
 */
export class SteadyLoad {
  readonly told = new Told();
  readonly asked: Asked[] = [];
  /** One message for each transfer that was refused or failed. */
  readonly failures: string[] = [];
  readonly #options: LoadOptions;
  readonly #startMs = performance.now();
  readonly #draw = new Draw(1, 'rooms');
  readonly #ending = new AbortController();
  readonly #sending: Promise<unknown>;

  constructor(options: LoadOptions) {
    this.#options = options;
    const { signal } = this.#ending;
    this.#sending = sendAtRate({ perSecond: options.perSecond, signal }, (number, dueMs) =>
      this.#ask(1 + (number % options.units), dueMs - this.#startMs),
    );
  }

  /** Milliseconds since the load started. */
  get nowMs(): number {
    return Math.round(performance.now() - this.#startMs);
  }

  /** Stops sending, and waits for all outstanding responses. */
  async stop(): Promise<void> {
    this.#ending.abort();
    await this.#sending;
  }

  async #ask(unit: number, dueMs: number): Promise<void> {
    const { transfer, units } = this.#options.accounts.offer(unit, this.#draw);
    const seen: Asked = { units, dueMs, answeredMs: null };
    this.asked.push(seen);
    try {
      const result = await this.#draw.pick(this.#options.clients).transfer(transfer);
      this.told.note(transfer, result);
      if (result.ok) seen.answeredMs = performance.now() - this.#startMs;
      else this.failures.push(`${transfer.id} was refused: ${result.status}`);
    } catch (error) {
      this.failures.push(`${transfer.id} failed: ${(error as Error).message}`);
    }
  }
}
