import type { TrialSums } from '../../ledger/books/trial-balance.ts';
import type { RequestHandle } from '../../server/core/gateway/api.ts';
import type { Server } from '../../server/core/server/server.ts';
import type { World } from '../world/world.ts';

/** Time without a response after which the next server is tried. */
const TIMEOUT_US = 2_000_000;

interface Attempt {
  readonly process: Server;
  readonly untilUs: number;
  handle: RequestHandle | null;
}

/**
 * A simulated auditor that requests a trial balance at a fixed interval throughout the run, from
 * each server in rotation, and records those that don't balance.
 */
export class TrialBalances {
  /** A description of each sum that did not balance. */
  readonly wrong: string[] = [];
  /** Number of trial balances received so far. */
  taken = 0;
  /** Whether the final trial balance, requested after stop(), has been received. */
  ended = false;
  readonly #world: World;
  readonly #everyUs: number;
  #attempt: Attempt | null = null;
  #next = 0;
  #isLast = false;

  constructor(world: World, everyMs: number) {
    this.#world = world;
    this.#everyUs = everyMs * 1_000;
    this.#wait();
  }

  /** Call it when the load has ended. One more trial balance is then taken. */
  stop(): void {
    this.#drop();
    this.#isLast = true;
  }

  #wait(): void {
    this.#world.scheduler.after(this.#everyUs, 'trial balance', () => {
      if (this.ended) return;
      this.#request();
      this.#wait();
    });
  }

  #request(): void {
    const { hosts, scheduler } = this.#world;
    if (this.#attempt !== null) {
      const { process, untilUs } = this.#attempt;
      const isThere = hosts.some(({ server }) => server === process);
      if (isThere && scheduler.nowUs < untilUs) return;
      this.#drop();
    }
    const host = hosts[this.#next % hosts.length]!;
    this.#next += 1;
    if (host.server === null) return;
    const untilUs = scheduler.nowUs + TIMEOUT_US;
    const attempt: Attempt = { process: host.server, untilUs, handle: null };
    this.#attempt = attempt;
    host.serve((gateway) => {
      if (this.#attempt !== attempt) return;
      attempt.handle = gateway.trialBalance(0, (_, balance) => {
        if (this.#attempt === attempt) this.#answered(balance);
      });
    });
  }

  /**
   * Records a trial balance. Null means an error, after which the next interval tries the next
   * server.
   */
  #answered(balance: TrialSums | null): void {
    this.#attempt = null;
    if (balance === null) return;
    this.taken += 1;
    this.ended = this.#isLast;
    for (const text of balance.wrong) this.wrong.push(`epoch ${balance.epoch}, ${text}`);
  }

  #drop(): void {
    const attempt = this.#attempt;
    this.#attempt = null;
    if (attempt === null) return;
    const isThere = this.#world.hosts.some(({ server }) => server === attempt.process);
    if (isThere) attempt.handle?.cancel();
  }
}
