import type { ServerId } from '../../../consensus/types.ts';
import { HINTS_IN_A_ROW_MAX, LEADERLESS_ASK_MS, REFUSED_MS_MAX } from '../limits.ts';

/**
 * Tracks which server to send a unit's requests to: the leader that the local replica knows, else
 * the one that a "not leader" reply has named, else the unit's servers in rotation.
 */
export class LeaderLookup {
  readonly #known: () => ServerId;
  readonly #listed: () => readonly ServerId[];
  /**
   * The leader named in the last "not leader" reply, or 0. It is used if the local replica knows no
   * leader, or a stale one.
   */
  #hinted: ServerId = 0;
  /**
   * Number of consecutive redirects from one named leader to another, since a leader last
   * responded.
   */
  #hints = 0;
  /**
   * The server to try next when no leader is known, among those that hold the unit. 0 means the
   * first of them.
   */
  #guess: ServerId = 0;
  /**
   * A server that the local replica still takes for the leader, although it has named another
   * leader itself. The local replica may have been removed from the group. 0 if there is none.
   */
  #staleLeader: ServerId = 0;
  /** The last leader that the local replica knew. */
  #last: ServerId = 0;
  /** Since when no leader has been known, or null while one is. */
  #unknownSinceMs: number | null = null;
  /** Earliest time at which a peer is next asked who leads the unit. */
  #askDueMs = 0;

  /**
   * `known` returns the leader that the local replica knows, or 0. `listed` returns the servers
   * that hold the unit, or none if the local replica will learn of the next leader by itself.
   */
  constructor(known: () => ServerId, listed: () => readonly ServerId[]) {
    this.#known = known;
    this.#listed = listed;
  }

  /** The server to send requests to, or 0 if there is none. */
  get current(): ServerId {
    const known = this.#known();
    const leader = known === this.#staleLeader ? this.#hinted || known : known || this.#hinted;
    if (leader !== 0) return leader;
    const listed = this.#listed();
    return listed.includes(this.#guess) ? this.#guess : (listed[0] ?? 0);
  }

  /**
   * Whether the presumed leader was named by a "not leader" redirect (even if the local replica now
   * agrees), or comes from trying the unit's servers in rotation.
   */
  get isGuess(): boolean {
    const { current } = this;
    return current !== 0 && (current === this.#hinted || this.#known() === 0);
  }

  /** Records that a server has responded as the leader. */
  answered(by: ServerId): void {
    this.#hints = 0;
    this.#guess = by;
  }

  /**
   * Records that `by` refused a request because it is not the leader. `leader` is its hint, or 0.
   */
  refused(by: ServerId, leader: ServerId): void {
    // A server that was already skipped refuses its other requests too, and these refusals must not
    // redirect again.
    if (by !== this.current && this.#listed().length > 0) return;
    if (by === this.#hinted && leader !== 0) this.#hints += 1;
    // Servers with stale copies of the registry may name each other for ever.
    if (leader === 0 || this.#hints > HINTS_IN_A_ROW_MAX) {
      this.forget(by);
      return;
    }
    if (this.#hinted === 0) this.#skip(by);
    this.#hinted = leader;
    if (by === this.#known()) this.#staleLeader = by;
  }

  /**
   * Stops guessing that `server` is the leader: drops a redirect to it, and moves on to the unit's
   * next server. What the local replica knows is unaffected.
   */
  forget(server: ServerId): void {
    if (this.#hinted === server) {
      this.#hinted = 0;
      this.#hints = 0;
    }
    if (this.#hinted === 0) this.#skip(server);
  }

  /**
   * Polls the local replica's leader. Returns 'first' if it knows its first leader, 'changed' if it
   * knows a different one, and 'same' otherwise.
   */
  update(nowMs: number): 'same' | 'first' | 'changed' {
    const known = this.#known();
    if (known !== this.#staleLeader) this.#staleLeader = 0;
    if ((known || this.#hinted) !== 0) this.#unknownSinceMs = null;
    else this.#unknownSinceMs ??= nowMs;
    if (known === 0 || known === this.#last) return 'same';
    const change = this.#last === 0 ? 'first' : 'changed';
    this.#last = known;
    this.#hinted = 0;
    this.#hints = 0;
    return change;
  }

  /**
   * Whether to ask a peer who leads the unit, because no leader has been known for a while. It
   * returns true at most once per REFUSED_MS_MAX.
   */
  mayAskPeer(nowMs: number): boolean {
    const unknownMs = nowMs - (this.#unknownSinceMs ?? nowMs);
    if (unknownMs < LEADERLESS_ASK_MS || nowMs < this.#askDueMs) return false;
    this.#askDueMs = nowMs + REFUSED_MS_MAX;
    return true;
  }

  /**
   * Advances the rotation past `server`, unless it has moved on already: one server may refuse many
   * requests.
   */
  #skip(server: ServerId): void {
    const listed = this.#listed();
    const at = Math.max(0, listed.indexOf(this.#guess));
    if (listed[at] === server) this.#guess = listed[(at + 1) % listed.length]!;
  }
}
