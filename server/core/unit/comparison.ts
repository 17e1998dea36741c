import { votersOf } from '../../../consensus/membership.ts';
import type { Membership, ServerId } from '../../../consensus/types.ts';
import { COMPARE_AGAIN_MS, COMPARE_ENTRIES, COMPARE_MS } from '../limits.ts';
import { SnapshotKind, type SnapshotMessage } from '../peers/messages.ts';

export interface ComparisonOptions {
  readonly unit: number;
  readonly self: ServerId;
  /** Returns the unit's Raft membership: the same object until it changes. */
  membership(): Membership;
  /** Whether the peer was heard lately. A silent peer is not asked for its fingerprint. */
  isHeard(peer: ServerId): boolean;
  isCorrupt(): boolean;
  send(to: ServerId, message: SnapshotMessage): void;
  /**
   * Called when a majority of the voters agree on a state fingerprint after entry `index`, and this
   * replica has a different one.
   */
  outvoted(index: number): void;
  /** Called when all voters have this replica's state fingerprint after entry `index`. */
  confirmed(index: number): void;
}

interface Round {
  readonly index: number;
  readonly beganMs: number;
  /** The unit's membership when the round began. */
  readonly membership: Membership;
  readonly fingerprints: Map<ServerId, number>;
}

/**
 * Stands for "no state hash (fingerprint)": in a request for one, and in the response of a replica
 * whose database is corrupt.
 */
const NONE = -1;
const BODY_BYTES = 16;

/**
 * Detects a replica whose state has diverged, by asking the unit's voters for their fingerprint (a
 * running hash of all results) after an entry that this replica has just applied. All responses
 * concern that one entry, so they show who agrees with whom. Nothing is sent while the unit is idle
 * and all have responded.
 */
export class ReplicaComparison {
  readonly #options: ComparisonOptions;
  /**
   * A ring buffer of this replica's state hashes (fingerprints) after its newest log entries,
   * between the indexes `#first` and `#last`, for answering peers.
   */
  readonly #recent = new Float64Array(COMPARE_ENTRIES);
  #first = 0;
  #last = 0;
  #round: Round | null = null;
  #dueMs = 0;
  readonly #agreeing = new Set<ServerId>();

  constructor(options: ComparisonOptions) {
    this.#options = options;
  }

  /**
   * Whether the state hash (fingerprint) that the peer's current process last reported matched this
   * replica's.
   */
  agreesWith(peer: ServerId): boolean {
    return this.#agreeing.has(peer);
  }

  /**
   * Restarts the comparison of replicas after the state machine was loaded from disk at log
   * `index`, with this state hash (`fingerprint`).
   */
  loaded(index: number, fingerprint: number): void {
    this.#first = index;
    this.#round = null;
    this.#agreeing.clear();
    this.applied(index, fingerprint);
  }

  applied(index: number, fingerprint: number): void {
    this.#last = index;
    this.#recent[index % COMPARE_ENTRIES] = fingerprint;
  }

  /**
   * Forgets that a peer agreed with this replica's state, because its process has ended, and
   * abandons the comparison in progress. The next process must agree again, and may not know an
   * entry that old.
   */
  forget(peer: ServerId): void {
    this.#agreeing.delete(peer);
    this.#round = null;
  }

  tick(nowMs: number): void {
    const membership = this.#options.membership();
    let round = this.#round;
    // A change of members replaces the current round at once. A new voter can't answer for an entry
    // before its snapshot, and a leader that is leaving waits only briefly for its successor to agree.
    if (round !== null && round.membership !== membership) round = null;
    else if (nowMs < this.#dueMs || this.#last === 0) return;
    this.#dueMs = nowMs + COMPARE_AGAIN_MS;
    if (round === null || (round.index < this.#last && nowMs - round.beganMs >= COMPARE_MS)) {
      const own = this.#recent[this.#last % COMPARE_ENTRIES]!;
      round = {
        index: this.#last,
        beganMs: nowMs,
        membership,
        fingerprints: new Map([[this.#options.self, own]]),
      };
      this.#round = round;
    }
    for (const peer of votersOf(membership)) {
      if (!round.fingerprints.has(peer) && this.#options.isHeard(peer))
        this.#send(peer, SnapshotKind.compare, round.index, NONE);
    }
  }

  receive(from: ServerId, { kind, body }: SnapshotMessage): void {
    if (body.byteLength !== BODY_BYTES) return;
    const [index, fingerprint] = new Float64Array(new Uint8Array(body).buffer);
    if (kind === SnapshotKind.compare) this.#answer(from, index!);
    else if (fingerprint === NONE) this.#agreeing.delete(from);
    else if (index === this.#round?.index) this.#tally(this.#round!, from, fingerprint!);
  }

  /**
   * Responds to a peer's request for this replica's state hash (fingerprint) after a log entry. If
   * this replica does not have it, it stays silent, and the peer asks again.
   */
  #answer(to: ServerId, index: number): void {
    const isKnown =
      index >= this.#first && index <= this.#last && this.#last - index < COMPARE_ENTRIES;
    if (this.#options.isCorrupt()) this.#send(to, SnapshotKind.compared, index, NONE);
    else if (isKnown)
      this.#send(to, SnapshotKind.compared, index, this.#recent[index % COMPARE_ENTRIES]!);
  }

  #tally({ index, fingerprints }: Round, from: ServerId, fingerprint: number): void {
    fingerprints.set(from, fingerprint);
    const voters = votersOf(this.#options.membership());
    const alike = voters.filter((voter) => fingerprints.get(voter) === fingerprint).length;
    if (fingerprint === fingerprints.get(this.#options.self)) {
      this.#agreeing.add(from);
      if (alike === voters.length) this.#options.confirmed(index);
    } else {
      this.#agreeing.delete(from);
      // One against one does not show who is wrong, even if the other replica is the only voter.
      if (alike > 1 && 2 * alike > voters.length) this.#options.outvoted(index);
    }
  }

  #send(to: ServerId, kind: number, index: number, fingerprint: number): void {
    const { unit } = this.#options;
    const body = new Uint8Array(Float64Array.of(index, fingerprint).buffer);
    this.#options.send(to, {
      type: 'copy',
      unit,
      kind,
      session: 0,
      sequence: 0,
      table: 0,
      crc: 0,
      body,
    });
  }
}
