import type { ServerId } from '../../../consensus/types.ts';
import { HINTS_IN_A_ROW_MAX, LEADERLESS_ASK_MS, REFUSED_MS_MAX } from '../limits.ts';

/**
 * Finds out whom to ask as the leader of a unit: from the own replica, from refusals, and where this
 * server has no copy from the registry's list.
 */
export class LeaderLookup {
  readonly #known: () => ServerId;
  readonly #listed: () => readonly ServerId[];
  /** A refusal named this leader; it counts if the own replica knows none. */
  #named: ServerId = 0;
  /** This many refusals have named a leader since a leader last answered. */
  #hints = 0;
  /** The listed servers are asked in turn, and this one is next; 0 stands for the first. */
  #guess: ServerId = 0;
  /**
   * This server says itself that another one leads, while the own replica still takes it for the
   * leader: perhaps the own replica is no member any more. It is 0 if there is no such server.
   */
  #former: ServerId = 0;
  /** The leader that the own replica last knew. */
  #last: ServerId = 0;
  /** Since when no leader is known; null while one is. */
  #unknownSinceMs: number | null = null;
  /** A peer is not asked before this time who leads the unit. */
  #askDueMs = 0;

  /**
   * `known` gives the leader that the own replica knows; 0 if it knows none. `listed` gives the
   * servers that have the unit, or none if the own replica will hear of the next leader by itself.
   */
  constructor(known: () => ServerId, listed: () => readonly ServerId[]) {
    this.#known = known;
    this.#listed = listed;
  }

  /** The server to ask; 0 if there is none. */
  get current(): ServerId {
    const known = this.#known();
    const leader = known === this.#former ? this.#named || known : known || this.#named;
    if (leader !== 0) return leader;
    const listed = this.#listed();
    return listed.includes(this.#guess) ? this.#guess : (listed[0] ?? 0);
  }

  /** True if the server to ask comes from a refusal or the list, and the own replica doesn't know it. */
  get isHearsay(): boolean {
    const { current } = this;
    return current !== 0 && (current === this.#named || this.#known() === 0);
  }

  /** The server has answered as the leader. */
  answered(by: ServerId): void {
    this.#hints = 0;
    this.#guess = by;
  }

  /** The server `by` does not lead, and says that `leader` does; 0 if it can't tell. */
  refused(by: ServerId, leader: ServerId): void {
    // A server that was passed over refuses its other requests too, and must not lead back.
    if (by !== this.current && this.#listed().length > 0) return;
    if (by === this.#named && leader !== 0) this.#hints += 1;
    // Servers whose registries lag may name each other for ever.
    if (leader === 0 || this.#hints > HINTS_IN_A_ROW_MAX) {
      this.forget(by);
      return;
    }
    if (this.#named === 0) this.#passOver(by);
    this.#named = leader;
    if (by === this.#known()) this.#former = by;
  }

  /** The server no longer counts as leader just because a refusal or the list names it. */
  forget(server: ServerId): void {
    if (this.#named === server) {
      this.#named = 0;
      this.#hints = 0;
    }
    if (this.#named === 0) this.#passOver(server);
  }

  /** Says whether the own replica knows a new leader, and if so, whether it had known another. */
  update(nowMs: number): 'same' | 'first' | 'changed' {
    const known = this.#known();
    if (known !== this.#former) this.#former = 0;
    if ((known || this.#named) !== 0) this.#unknownSinceMs = null;
    else this.#unknownSinceMs ??= nowMs;
    if (known === 0 || known === this.#last) return 'same';
    const change = this.#last === 0 ? 'first' : 'changed';
    this.#last = known;
    this.#named = 0;
    this.#hints = 0;
    return change;
  }

  /** True if it is time to ask a peer who leads the unit; the next time comes a little later. */
  mayAskPeer(nowMs: number): boolean {
    const unknownMs = nowMs - (this.#unknownSinceMs ?? nowMs);
    if (unknownMs < LEADERLESS_ASK_MS || nowMs < this.#askDueMs) return false;
    this.#askDueMs = nowMs + REFUSED_MS_MAX;
    return true;
  }

  /** Many requests may be refused by one server, and the turn must pass on once only. */
  #passOver(server: ServerId): void {
    const listed = this.#listed();
    const at = Math.max(0, listed.indexOf(this.#guess));
    if (listed[at] === server) this.#guess = listed[(at + 1) % listed.length]!;
  }
}
