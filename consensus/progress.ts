/**
 * The leader's view of each peer's log, and the flow control of appends, as in etcd's `tracker`.
 */
import { InvariantError } from './invariant.ts';
import type { ServerId } from './types.ts';

/**
 * How the leader sends to a peer:
 * - `probe`: `next` is a guess, so one append per heartbeat interval, until the logs match;
 * - `replicate`: appends are pipelined, and `next` runs ahead of `match`;
 * - `snapshot`: the next entry is compacted, so none is sent until a snapshot arrives or fails.
 */
export type ProgressState = 'probe' | 'replicate' | 'snapshot';

/**
 * The sliding window of appends that a peer has not acknowledged, oldest first. It is limited by
 * count and by bytes.
 */
export class Inflights {
  readonly #countMax: number;
  readonly #bytesMax: number;
  readonly #indexes: number[] = [];
  readonly #sizes: number[] = [];
  #bytes = 0;

  constructor(countMax: number, bytesMax: number) {
    this.#countMax = countMax;
    this.#bytesMax = bytesMax;
  }

  get count(): number {
    return this.#indexes.length;
  }

  get bytes(): number {
    return this.#bytes;
  }

  full(): boolean {
    return this.#indexes.length >= this.#countMax || this.#bytes >= this.#bytesMax;
  }

  add(lastIndex: number, bytes: number): void {
    this.#indexes.push(lastIndex);
    this.#sizes.push(bytes);
    this.#bytes += bytes;
  }

  /** Frees all appends that end at or before the acknowledged `index`. */
  freeTo(index: number): void {
    let freed = 0;
    while (freed < this.#indexes.length && (this.#indexes[freed] as number) <= index) {
      this.#bytes -= this.#sizes[freed] as number;
      freed++;
    }
    if (freed === 0) return;
    this.#indexes.splice(0, freed);
    this.#sizes.splice(0, freed);
  }

  clear(): void {
    this.#indexes.length = 0;
    this.#sizes.length = 0;
    this.#bytes = 0;
  }
}

/** The leader's replication state for one peer. */
export class Progress {
  readonly id: ServerId;
  readonly inflights: Inflights;
  state: ProgressState = 'probe';
  /** The index up to which the peer is known to hold the leader's log durably. */
  match = 0;
  /** The index of the next entry to send. Always above `match`. */
  next: number;
  /** Whether appends to the peer are paused until an ack or a heartbeat reply arrives. */
  paused = false;
  /**
   * Whether a probe has already sent the entries at `next`. Further probes are empty, because the
   * entries may have arrived and just not be durable yet.
   */
  probed = false;
  /** The tick at which a heartbeat reply last unpaused the peer. */
  resumedTick = Number.NEGATIVE_INFINITY;
  /** Whether the leader has heard from this peer since the last CheckQuorum. */
  recentlyActive = false;
  /**
   * The highest commit index that appends have sent to the peer, so that it needs no empty append
   * for it.
   */
  sentCommit = 0;
  /** The latest ReadIndex round that the peer has acknowledged. */
  readAck = 0;
  /** The index of the last snapshot that was sent to the peer. */
  snapshotIndex = 0;
  snapshotTick = 0;
  /** The index of the membership entry that removed the peer, or 0 if it is a member. */
  leaving = 0;
  /**
   * Whether a CheckQuorum has already seen the peer's removal committed. The next one forgets the
   * peer.
   */
  leavingChecked = false;

  constructor(id: ServerId, next: number, inflights: Inflights) {
    this.id = id;
    this.next = next;
    this.inflights = inflights;
  }

  becomeProbe(next: number): void {
    this.state = 'probe';
    this.paused = false;
    this.probed = false;
    this.next = next;
    this.sentCommit = Math.min(this.sentCommit, next - 1);
    this.inflights.clear();
    this.#check();
  }

  becomeReplicate(): void {
    this.state = 'replicate';
    this.paused = false;
    this.next = this.match + 1;
    this.inflights.clear();
  }

  /** Records that a snapshot at `index` was sent, because the entry at `next` is compacted. */
  becomeSnapshot(index: number, tick: number): void {
    this.state = 'snapshot';
    this.paused = true;
    this.next = Math.max(index, this.match) + 1;
    this.snapshotIndex = index;
    this.snapshotTick = tick;
    this.sentCommit = 0;
    this.inflights.clear();
  }

  /**
   * Lowers `match` to `index` for a peer that has lost the later entries, and probes from there.
   */
  rewind(index: number): void {
    this.match = Math.min(this.match, index);
    // The peer repeats its request with each heartbeat and rejection, and must not be sent the same
    // entries each time.
    if (this.state === 'probe' && this.next === this.match + 1) this.paused = false;
    else this.becomeProbe(this.match + 1);
  }

  sent(count: number, lastIndex: number, bytes: number, commit: number): void {
    this.sentCommit = Math.max(this.sentCommit, Math.min(commit, lastIndex));
    if (this.state !== 'replicate') {
      this.paused = true;
      this.probed = true;
      return;
    }
    if (count > 0) {
      this.next = lastIndex + 1;
      this.inflights.add(lastIndex, bytes);
    }
    this.paused = this.inflights.full();
  }

  /**
   * Records an ack, and returns whether it advanced `match` or ended probing. After a snapshot,
   * entries are sent again once the peer's log connects to the leader's `firstIndex`.
   */
  acked(index: number, firstIndex: number): boolean {
    const moved = index > this.match;
    if (moved) this.match = index;
    // An ack may come after `next` was set back.
    this.next = Math.max(this.next, index + 1);
    if (this.state === 'replicate') {
      this.inflights.freeTo(index);
      this.paused = this.inflights.full() && this.paused;
      return moved;
    }
    if (!moved && index !== this.match) return false;
    if (this.state === 'snapshot' && this.match + 1 < firstIndex) return moved;
    this.becomeReplicate();
    return true;
  }

  /**
   * Handles the peer's rejection of the append after `rejectedIndex`, by probing further back. Its
   * log may match up to `hint`. Returns false for a stale rejection.
   */
  rejected(rejectedIndex: number, hint: number): boolean {
    if (this.state === 'replicate') {
      if (rejectedIndex <= this.match) return false;
      this.becomeProbe(this.match + 1);
      return true;
    }
    if (this.state === 'snapshot' || rejectedIndex !== this.next - 1) return false;
    this.becomeProbe(Math.max(Math.min(rejectedIndex, hint + 1), this.match + 1));
    return true;
  }

  #check(): void {
    if (this.next <= this.match)
      throw new InvariantError(`peer ${this.id}: next ${this.next} <= match ${this.match}`);
  }
}
