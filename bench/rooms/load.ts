import type { EvenkeelClient } from '../../client/index.ts';
import { ClientResults } from '../../live/checks/client-results.ts';
import type { TransferTiming } from '../failover/gaps.ts';
import { SeededRng } from '../failover/seeded-rng.ts';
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
  readonly told = new ClientResults();
  readonly sent: TransferTiming[] = [];
  /** One message for each transfer that was refused or failed. */
  readonly failures: string[] = [];
  readonly #options: LoadOptions;
  readonly #startMs = performance.now();
  readonly #draw = new SeededRng(1, 'rooms');
  readonly #ending = new AbortController();
  readonly #sending: Promise<unknown>;

  constructor(options: LoadOptions) {
    this.#options = options;
    const { signal } = this.#ending;
    this.#sending = sendAtRate({ perSecond: options.perSecond, signal }, (number, dueMs) =>
      this.#send(1 + (number % options.units), dueMs - this.#startMs),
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

  async #send(unit: number, dueMs: number): Promise<void> {
    const { transfer, units } = this.#options.accounts.next(unit, this.#draw);
    const seen: TransferTiming = { units, dueMs, answeredMs: null };
    this.sent.push(seen);
    try {
      const result = await this.#draw.pick(this.#options.clients).transfer(transfer);
      this.told.record(transfer, result);
      if (result.ok) seen.answeredMs = performance.now() - this.#startMs;
      else this.failures.push(`${transfer.id} was refused: ${result.status}`);
    } catch (error) {
      this.failures.push(`${transfer.id} failed: ${(error as Error).message}`);
    }
  }
}
