/**
 * The Raft log: durable entries are in the `LogStore`, and the tail after them ("unstable", as in
 * etcd) is in memory. The positions are ordered as follows:
 *
 *     firstIndex ... applied <= applying <= commit
 *     firstIndex ... durable | unstable: being written, then not yet handed out | lastIndex
 */
import { InvariantError } from './invariant.ts';
import { decodeMembership } from './membership.ts';
import {
  type Entry,
  EntryKind,
  type LogStore,
  type Membership,
  type SnapshotMeta,
} from './types.ts';

/**
 * A disk write of the log up to `index` that the caller has taken, and not yet reported as durable.
 */
interface Write {
  readonly term: number;
  readonly index: number;
  readonly generation: number;
  /**
   * The snapshot that was not yet durable when the write began, or null. It becomes durable with
   * this write.
   */
  readonly restoring: SnapshotMeta | null;
}

/**
 * A membership, and the log index from which it applies.
 *
 * It is a class because an object literal would share its V8 hidden class with all that begin with
 * `index`. V8 deprecates that class when one of them holds a float, and may then repeatedly
 * deoptimize the code that reads this long-lived object.
 */
class MembershipAt {
  readonly index: number;
  readonly membership: Membership;

  constructor(index: number, membership: Membership) {
    this.index = index;
    this.membership = membership;
  }
}

/**
 * Raft's election restriction: whether a log that ends at `term` and `index` is at least as up to
 * date as one that ends at `ownTerm` and `ownIndex`.
 */
export function isUpToDate(
  term: number,
  index: number,
  ownTerm: number,
  ownIndex: number,
): boolean {
  return term > ownTerm || (term === ownTerm && index >= ownIndex);
}

/** One replica's log: the durable store, the unstable tail, and the commit and apply positions. */
export class RaftLog {
  readonly #store: LogStore;
  /**
   * The entries that are not durable yet, from index `#offset` on. The store has the earlier ones.
   */
  #unstable: Entry[] = [];
  #offset: number;
  /** The index of the next entry to hand out for writing. */
  #writeNext: number;
  /**
   * Incremented by each truncation or snapshot. A write of an earlier generation proves nothing
   * about the entries that are now at its indexes.
   */
  #generation = 0;
  #writes: Write[] = [];
  #commit: number;
  #applied: number;
  /** The last index that was handed out to be applied. */
  #applying: number;
  /**
   * The last index and the size of each chunk of entries that was handed out and is not applied
   * yet, oldest first.
   */
  #applyChunks: { readonly index: number; readonly bytes: number }[] = [];
  #applyingBytes = 0;
  readonly #applyingBytesMax: number;
  /**
   * A snapshot that was accepted and is not durable yet, or null. Meanwhile the store may still
   * show the old log.
   */
  #restoring: SnapshotMeta | null = null;
  /**
   * All memberships in the log, by ascending index. The last one is in force as soon as it is
   * appended. A truncation may roll back several.
   */
  readonly #memberships: MembershipAt[];

  constructor(
    store: LogStore,
    configured: Membership,
    commit: number,
    applied: number,
    applyingBytesMax: number,
  ) {
    const first = store.firstIndex();
    const last = store.lastIndex();
    if (commit < first - 1 || commit > last) {
      throw new InvariantError(`commit ${commit} is outside the log [${first - 1}, ${last}]`);
    }
    if (applied < first - 1 || applied > last) {
      throw new InvariantError(`applied ${applied} is outside the log [${first - 1}, ${last}]`);
    }
    this.#store = store;
    this.#offset = last + 1;
    this.#writeNext = last + 1;
    // The commit index is written without a sync, so the state machine may be ahead of it. Whatever
    // was applied was committed.
    this.#commit = Math.max(commit, applied);
    this.#applied = applied;
    this.#applying = applied;
    this.#applyingBytesMax = applyingBytesMax;
    this.#memberships = [new MembershipAt(first - 1, store.startMembership() ?? configured)];
    for (const entry of store.memberships()) this.#addMembership(entry);
  }

  /** The membership in force: the latest one in the log, committed or not. */
  get membership(): Membership {
    return (this.#memberships.at(-1) as MembershipAt).membership;
  }

  /** The index of the entry or snapshot that introduced the current membership. */
  get membershipIndex(): number {
    return (this.#memberships.at(-1) as MembershipAt).index;
  }

  /** The latest committed membership. */
  get committedMembership(): Membership {
    const at = this.#memberships.findLast(({ index }) => index <= this.#commit);
    return (at ?? (this.#memberships[0] as MembershipAt)).membership;
  }

  #addMembership(entry: Entry): void {
    const membership = decodeMembership(entry.payload);
    this.#memberships.push(new MembershipAt(entry.index, membership));
  }

  /** Whether a snapshot was accepted and is not durable yet. */
  get restoring(): boolean {
    return this.#restoring !== null;
  }

  get commit(): number {
    return this.#commit;
  }

  get applied(): number {
    return this.#applied;
  }

  /** The last index that is durable on this replica's disk. */
  get durableIndex(): number {
    return this.#offset - 1;
  }

  firstIndex(): number {
    if (this.#restoring !== null) return this.#restoring.index + 1;
    return this.#store.firstIndex();
  }

  lastIndex(): number {
    return this.#offset + this.#unstable.length - 1;
  }

  /**
   * Returns the term of the entry at `index`, which must be from `firstIndex() - 1` to
   * `lastIndex()`.
   */
  term(index: number): number {
    if (index >= this.#offset) {
      const entry = this.#unstable[index - this.#offset];
      if (entry === undefined)
        throw new InvariantError(`term(${index}) is beyond the log's end ${this.lastIndex()}`);
      return entry.term;
    }
    if (index < this.firstIndex() - 1) throw new InvariantError(`term(${index}) is compacted`);
    if (index === this.#restoring?.index) return this.#restoring.term;
    return index === 0 ? 0 : this.#store.term(index);
  }

  /** Whether the entry at `index` has this term. False if it is compacted or beyond the end. */
  matches(index: number, term: number): boolean {
    return index <= this.lastIndex() && index >= this.firstIndex() - 1 && this.term(index) === term;
  }

  /**
   * Returns the first entries of [lo, hi) with at most `maxBytes` of payload in total, but at least
   * one if lo < hi.
   */
  slice(lo: number, hi: number, maxBytes: number): readonly Entry[] {
    if (lo >= hi) return [];
    if (lo >= this.#offset) return this.#sliceUnstable(lo, hi, maxBytes, false);
    const border = Math.min(hi, this.#offset);
    const stored = this.#store.entries(lo, border, maxBytes);
    if (stored.length === 0 || stored[0]?.index !== lo)
      throw new InvariantError(`the log store has lost entry ${lo}`);
    if (stored.length < border - lo || hi <= border) return stored;
    let left = maxBytes;
    for (const entry of stored) left -= entry.payload.byteLength;
    const rest = this.#sliceUnstable(border, hi, left, true);
    return rest.length === 0 ? stored : stored.concat(rest);
  }

  #sliceUnstable(lo: number, hi: number, maxBytes: number, mayBeEmpty: boolean): Entry[] {
    const from = lo - this.#offset;
    const to = hi - this.#offset;
    let left = maxBytes;
    let end = from;
    while (end < to) {
      const entry = this.#unstable[end];
      if (entry === undefined)
        throw new InvariantError(`slice to ${hi} is beyond the log's end ${this.lastIndex()}`);
      left -= entry.payload.byteLength;
      if (left < 0 && (mayBeEmpty || end > from)) break;
      end++;
    }
    return this.#unstable.slice(from, end);
  }

  append(entry: Entry): void {
    if (entry.index !== this.lastIndex() + 1)
      throw new InvariantError(`append of ${entry.index} after ${this.lastIndex()}`);
    this.#unstable.push(entry);
    if (entry.kind === EntryKind.membership) this.#addMembership(entry);
  }

  /**
   * Merges a leader's entries into the log, and returns the first index that changed, or 0. The
   * caller has checked that the logs match before them. Only a real conflict truncates, because a
   * delayed append must not remove entries that are already here.
   */
  merge(entries: readonly Entry[]): number {
    for (let i = 0; i < entries.length; i++) {
      const entry = entries[i] as Entry;
      if (this.matches(entry.index, entry.term)) continue;
      if (entry.index <= this.#commit) {
        throw new InvariantError(
          `entry ${entry.index} of term ${entry.term} conflicts with committed ${this.#commit}`,
        );
      }
      this.#truncateFrom(entry.index);
      for (let j = i; j < entries.length; j++) this.append(entries[j] as Entry);
      return entry.index;
    }
    return 0;
  }

  #truncateFrom(index: number): void {
    if (index > this.lastIndex()) return;
    this.#generation++;
    if (index >= this.#offset) {
      this.#unstable.length = index - this.#offset;
    } else {
      this.#unstable = [];
      this.#offset = index;
    }
    this.#writeNext = Math.min(this.#writeNext, index);
    while (this.membershipIndex >= index) this.#memberships.pop();
  }

  /**
   * Replaces the whole log by a snapshot. Everything up to its index counts as committed and
   * applied.
   */
  restore(meta: SnapshotMeta): void {
    if (meta.index <= this.#commit)
      throw new InvariantError(`snapshot ${meta.index} is not beyond commit ${this.#commit}`);
    this.#generation++;
    this.#unstable = [];
    this.#offset = meta.index + 1;
    this.#writeNext = meta.index + 1;
    this.#commit = meta.index;
    this.#applied = meta.index;
    this.#applying = meta.index;
    this.#applyChunks = [];
    this.#applyingBytes = 0;
    this.#restoring = meta;
    this.#memberships.length = 0;
    this.#memberships.push(new MembershipAt(meta.index, meta.membership));
  }

  /**
   * Returns the metadata of the snapshot to offer a follower whose next entry is compacted, or null
   * if there is none now.
   */
  snapshot(): SnapshotMeta | null {
    const meta = this.#store.snapshot();
    if (meta === null) return null;
    if (meta.index < this.firstIndex() - 1 || meta.index > this.#applied) {
      throw new InvariantError(
        `snapshot ${meta.index} is outside [${this.firstIndex() - 1}, ${this.#applied}]`,
      );
    }
    return meta;
  }

  /**
   * Returns the last entry up to `index` whose term is no higher than `term`, so that one probe
   * skips a whole term. Term 0 means that the entry is compacted.
   */
  findConflict(index: number, term: number): { index: number; term: number } {
    let at = Math.min(index, this.lastIndex());
    const lowest = this.firstIndex() - 1;
    for (; at >= lowest; at--) {
      const own = this.term(at);
      if (own <= term) return { index: at, term: own };
    }
    return { index: at, term: 0 };
  }

  /**
   * Advances the commit index, and returns whether it moved. Throws if `index` is beyond the log's
   * end, which means that this replica has lost entries that it had acknowledged.
   */
  commitTo(index: number): boolean {
    if (index <= this.#commit) return false;
    if (index > this.lastIndex())
      throw new InvariantError(`commit ${index} is beyond the log's end ${this.lastIndex()}`);
    this.#commit = index;
    return true;
  }

  hasUnwritten(): boolean {
    return this.#writeNext <= this.lastIndex();
  }

  hasUnstable(): boolean {
    return this.#unstable.length > 0 || this.#restoring !== null;
  }

  /** Returns the entries that were not yet handed out for writing, and marks them as handed out. */
  takeUnwritten(): readonly Entry[] {
    const entries = this.#unstable.slice(this.#writeNext - this.#offset);
    this.#writeNext = this.lastIndex() + 1;
    return entries;
  }

  /**
   * Records that the caller begins to write the log up to its end. Returns the term and index to
   * pass to `endWrite` once that is durable.
   */
  beginWrite(term: number): { term: number; index: number } {
    const write = {
      term,
      index: this.lastIndex(),
      generation: this.#generation,
      restoring: this.#restoring,
    };
    this.#writes.push(write);
    return { term, index: write.index };
  }

  /**
   * Records that a write and all earlier ones are durable. After a truncation a later write may
   * have the same term and index, so the oldest such write is matched.
   */
  endWrite(term: number, index: number): void {
    const at = this.#writes.findIndex((write) => write.term === term && write.index === index);
    const write = this.#writes[at];
    if (write === undefined)
      throw new InvariantError(`durable(${term}, ${index}) matches no write under way`);
    this.#writes.splice(0, at + 1);
    // The snapshot is durable even if the log after it was truncated meanwhile.
    if (write.restoring !== null && write.restoring === this.#restoring) this.#restoring = null;
    if (write.generation !== this.#generation || index < this.#offset) return;
    this.#unstable.splice(0, index + 1 - this.#offset);
    this.#offset = index + 1;
  }

  hasCommitted(): boolean {
    if (this.#applyingBytes > 0 && this.#applyingBytes >= this.#applyingBytesMax) return false;
    return this.#applying < Math.min(this.#commit, this.durableIndex);
  }

  /**
   * Returns the next entries to apply: those that are both committed and durable here. The bytes
   * handed out and not yet applied are limited, except that a single entry may exceed the limit.
   */
  takeCommitted(): readonly Entry[] {
    if (!this.hasCommitted()) return [];
    const hi = Math.min(this.#commit, this.durableIndex) + 1;
    const entries = this.slice(
      this.#applying + 1,
      hi,
      this.#applyingBytesMax - this.#applyingBytes,
    );
    let bytes = 0;
    for (const entry of entries) bytes += entry.payload.byteLength;
    this.#applying += entries.length;
    this.#applyChunks.push({ index: this.#applying, bytes });
    this.#applyingBytes += bytes;
    return entries;
  }

  appliedTo(index: number): void {
    if (index < this.#applied || index > this.#applying) {
      throw new InvariantError(
        `appliedTo(${index}) is outside [${this.#applied}, ${this.#applying}]`,
      );
    }
    this.#applied = index;
    while (this.#applyChunks.length > 0) {
      const chunk = this.#applyChunks[0] as { index: number; bytes: number };
      if (chunk.index > index) break;
      this.#applyingBytes -= chunk.bytes;
      this.#applyChunks.shift();
    }
  }
}
