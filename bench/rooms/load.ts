import type { EvenkeelClient } from '../../client/index.ts';
import { Told } from '../../live/checks/told.ts';
import { Draw } from '../failover/draw.ts';
import type { Asked } from '../failover/gaps.ts';
import { openLoop } from '../open-loop.ts';
import type { FailoverAccounts, Offer } from './accounts.ts';

interface LoadOptions {
  readonly clients: readonly EvenkeelClient[];
  readonly accounts: FailoverAccounts;
  readonly units: number;
  readonly perSecond: number;
}

/** Books at a steady rate, unit after unit, and keeps what the clients saw. */
export class SteadyLoad {
  readonly told = new Told();
  readonly asked: Asked[] = [];
  /** Each transfer that was not booked has left its reason here. */
  readonly failures: string[] = [];
  readonly #options: LoadOptions;
  readonly #startMs = performance.now();
  readonly #draw = new Draw(1, 'rooms');
  readonly #ending = new AbortController();
  readonly #unanswered = new Set<Promise<void>>();
  readonly #pacing: Promise<void>;

  constructor(options: LoadOptions) {
    this.#options = options;
    const { signal } = this.#ending;
    this.#pacing = openLoop(options.perSecond, { signal }, (number, dueMs) =>
      this.#ask(1 + (number % options.units), dueMs - this.#startMs),
    );
  }

  /** Gives the time since the load began. */
  get nowMs(): number {
    return Math.round(performance.now() - this.#startMs);
  }

  /** Asks nothing new, and waits for every answer. */
  async stop(): Promise<void> {
    this.#ending.abort();
    await this.#pacing;
    await Promise.all(this.#unanswered);
  }

  #ask(unit: number, dueMs: number): void {
    const { transfer, units } = this.#coveredOffer(unit);
    const seen: Asked = { units, dueMs, answeredMs: null };
    this.asked.push(seen);
    const answer = this.#draw
      .pick(this.#options.clients)
      .transfer(transfer)
      .then(
        (result) => {
          this.told.note(transfer, result);
          if (result.ok) seen.answeredMs = performance.now() - this.#startMs;
          else this.failures.push(`${transfer.id} was refused: ${result.status}`);
        },
        (error: Error) => void this.failures.push(`${transfer.id} failed: ${error.message}`),
      )
      .finally(() => this.#unanswered.delete(answer));
    this.#unanswered.add(answer);
  }

  #coveredOffer(unit: number): Offer {
    for (;;) {
      const offer = this.#options.accounts.offer(unit, this.#draw);
      if (!offer.mustFail) return offer;
    }
  }
}
