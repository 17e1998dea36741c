/**
 * What a leader knows of one peer, and how fast it may send to it, as in etcd's `tracker`:
 *
 *     probe      `next` is a guess: one append a heartbeat interval, until the logs are known to meet
 *     replicate  `next` runs ahead of `match`: several appends are in flight
 *     snapshot   the next entry is compacted: nothing is sent until the peer holds a snapshot, or that failed
 */
import { InvariantError } from './invariant.ts';
import type { ServerId } from './types.ts';

export type ProgressState = 'probe' | 'replicate' | 'snapshot';

/**
 * Appends that a peer has not acknowledged are bounded by count and by bytes. The oldest stands
 * first.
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

  /** An ack frees all appends that end at `index` or before. */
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

export class Progress {
  readonly id: ServerId;
  readonly inflights: Inflights;
  state: ProgressState = 'probe';
  /** The peer is known to hold the log durably up to this index. */
  match = 0;
  /** The index of the next entry to send is always above `match`. */
  next: number;
  /** A paused peer gets no append until an ack or a heartbeat's reply comes. */
  paused = false;
  /**
   * A probe has sent the entries at `next` once. Further probes are empty, for the entries may have
   * come and not be durable yet.
   */
  probed = false;
  /** A heartbeat's reply allowed one more append at this tick. */
  liftedTick = Number.NEGATIVE_INFINITY;
  /** The leader has heard this peer since its last check of the quorum. */
  recentlyActive = false;
  /** The peer was told this commit, and needs no empty append for it. */
  sentCommit = 0;
  /** The peer has confirmed rounds of reads up to this number. */
  readAck = 0;
  /** The last snapshot that was sent ended at this index. */
  snapshotIndex = 0;
  snapshotTick = 0;
  /**
   * The membership entry at this index removed the peer, or 0 for a member. `leavingChecked` means
   * that a check of the quorum has seen the removal committed.
   */
  leaving = 0;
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

  /** The entry at `next` is compacted, so that the peer was sent a snapshot instead. */
  becomeSnapshot(index: number, tick: number): void {
    this.state = 'snapshot';
    this.paused = true;
    this.next = Math.max(index, this.match) + 1;
    this.snapshotIndex = index;
    this.snapshotTick = tick;
    this.sentCommit = 0;
    this.inflights.clear();
  }

  /** A peer that has lost entries holds the log for sure up to `index` alone. */
  setBack(index: number): void {
    this.match = Math.min(this.match, index);
    // A peer asks with each heartbeat and each rejection, and must not get the same entries each time.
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
   * Notes an ack, and returns whether it was news. After a snapshot the peer gets entries again
   * once its log reaches `firstIndex`, where the leader's begins.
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
   * The peer rejected the append after `rejectedIndex`, and its log may match up to `hint`. Returns
   * false for a stale rejection.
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
