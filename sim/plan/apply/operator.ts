import { EvenkeelError } from '../../../server/core/error.ts';
import type { ClusterChange } from '../../../server/core/registry/cluster-change.ts';
import type { World } from '../../world/world.ts';

/** An operator who was refused, or got no answer, asks again after this. */
const AGAIN_US = 500_000;
const ANSWER_US_MAX = 2_000_000;
/** These errors say that an earlier try, whose answer was lost, has made the change. */
const MADE: readonly string[] = ['member_exists', 'member_unknown'];

/**
 * An operator has changes of the cluster made, one at a time, and repeats what is refused. The next
 * change is asked for anew each time, since faults come and go.
 */
export class Operator {
  readonly #world: World;
  readonly #next: () => ClusterChange | null;
  readonly #made: (change: ClusterChange) => void;
  #isAsking = false;
  #asked = 0;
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

  /** An operator is done when no change is left to make. */
  get isDone(): boolean {
    return this.#next() === null && !this.#isAsking;
  }

  /** Counts the tries in a row that have made no change. */
  get refusals(): number {
    return this.#refusals;
  }

  step(): void {
    const change = this.#next();
    if (change === null || this.#isAsking) return;
    this.#isAsking = true;
    const { scheduler } = this.#world;
    this.#ask(change, (error) => {
      const isMade = error === null || MADE.includes(error.code);
      this.#refusals = isMade ? 0 : this.#refusals + 1;
      // After a promotion the answer is about a cluster that nobody operates any more.
      if (isMade && this.#world.successor === null) {
        this.#world.changed(change);
        this.#made(change);
      }
      scheduler.after(isMade ? 0 : AGAIN_US, 'operator', () => {
        this.#isAsking = false;
        this.step();
      });
    });
  }

  /** The answer comes once. */
  #ask(change: ClusterChange, done: (error: EvenkeelError | null) => void): void {
    const { scheduler, hosts } = this.#world;
    let isOver = false;
    const once = (error: EvenkeelError | null) => {
      if (!isOver) done(error);
      isOver = true;
    };
    const giveUp = () => once(new EvenkeelError('no_answer', 'no answer'));
    scheduler.after(ANSWER_US_MAX, 'operator gives up', giveUp);
    // Each try asks another server, since one that is cut off, or no member yet, never answers.
    const running = hosts.filter(({ server, isPaused }) => server !== null && !isPaused);
    this.#asked += 1;
    running[this.#asked % running.length]?.server?.changes.make(change, once);
  }
}
