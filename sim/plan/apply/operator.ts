import { EvenkeelError } from '../../../server/core/error.ts';
import type { ClusterChange } from '../../../server/core/registry/cluster-change.ts';
import type { World } from '../../world/world.ts';

/** Delay before a refused or unanswered change is retried. */
const RETRY_US = 500_000;
const TIMEOUT_US = 2_000_000;
/**
 * Error codes that mean that an earlier attempt, whose response was lost, has already made the
 * change.
 */
const ALREADY_MADE: readonly string[] = ['member_exists', 'member_unknown'];

/**
 * A simulated operator that makes cluster changes one at a time, and retries refused ones. It calls
 * `next` before every attempt, because the change that is needed varies as faults come and go.
 */
export class Operator {
  readonly #world: World;
  readonly #next: () => ClusterChange | null;
  readonly #made: (change: ClusterChange) => void;
  #isBusy = false;
  #attempts = 0;
  #refusals = 0;

  constructor(
    world: World,
    next: () => ClusterChange | null,
    made: (change: ClusterChange) => void,
  ) {
    this.#world = world;
    this.#next = next;
    this.#made = made;
  }

  /** Whether no change is in progress or left to make. */
  get isDone(): boolean {
    return this.#next() === null && !this.#isBusy;
  }

  /** Number of consecutive attempts that were refused or unanswered. */
  get refusals(): number {
    return this.#refusals;
  }

  /** Starts the next change, unless there is none or one is in progress. */
  step(): void {
    const change = this.#next();
    if (change === null || this.#isBusy) return;
    this.#isBusy = true;
    const { scheduler } = this.#world;
    this.#send(change, (error) => {
      const isMade = error === null || ALREADY_MADE.includes(error.code);
      this.#refusals = isMade ? 0 : this.#refusals + 1;
      // After a promotion, the response concerns the predecessor cluster, which nobody operates.
      if (isMade && this.#world.successor === null) {
        this.#world.changed(change);
        this.#made(change);
      }
      scheduler.after(isMade ? 0 : RETRY_US, 'operator', () => {
        this.#isBusy = false;
        this.step();
      });
    });
  }

  /**
   * Sends a change to a running server. Calls `done` exactly once, with the response or a timeout.
   */
  #send(change: ClusterChange, done: (error: EvenkeelError | null) => void): void {
    const { scheduler, hosts } = this.#world;
    let isOver = false;
    const once = (error: EvenkeelError | null) => {
      if (!isOver) done(error);
      isOver = true;
    };
    const giveUp = () => once(new EvenkeelError('no_answer', 'no answer'));
    scheduler.after(TIMEOUT_US, 'operator gives up', giveUp);
    // Rotate through the servers, because one that is cut off or not yet a member never responds.
    const running = hosts.filter(({ server, isPaused }) => server !== null && !isPaused);
    this.#attempts += 1;
    running[this.#attempts % running.length]?.server?.changes.make(change, once);
  }
}
