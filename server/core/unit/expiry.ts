import { expireSubBatch } from '../../../ledger/entry-builder.ts';
import type { Machine } from '../../../ledger/machine/machine.ts';
import { EXPIRE_ITEMS_MAX } from '../limits.ts';
import type { Proposals } from './proposals.ts';

/**
 * Makes pending transfers expire, on the leader: when the earliest deadline has passed, it proposes
 * a list of what is due, one proposal at a time. The state machine decides what really expires, and
 * holds all state, so a new leader simply continues.
 */
export class Expiry {
  readonly #state: { readonly machine: Machine };
  readonly #proposals: Proposals;
  #underWay = false;

  constructor(state: { readonly machine: Machine }, proposals: Proposals) {
    this.#state = state;
    this.#proposals = proposals;
  }

  /**
   * Whether an expiry should be proposed now. `now` returns a time in ns that is no later than the
   * next entry's timestamp.
   */
  isDue(now: () => bigint): boolean {
    if (this.#underWay) return false;
    const deadline = this.#state.machine.nextDeadline;
    return deadline !== null && deadline <= now();
  }

  drive(nowOf: () => bigint): void {
    if (!this.isDue(nowOf)) return;
    const now = nowOf();
    this.#underWay = true;
    const items = this.#state.machine.dueTimeouts(now, EXPIRE_ITEMS_MAX);
    // Also called if leadership is lost, when the entry may or may not be in the log.
    this.#proposals.add(expireSubBatch(items), () => {
      this.#underWay = false;
    });
  }
}
