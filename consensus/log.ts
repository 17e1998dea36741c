/**
 * The log as the core sees it: durable entries lie in the `LogStore`, and the tail behind them ("unstable", as in etcd) here.
 * Some marks move over it:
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
  type SnapshotMark,
} from './types.ts';

/** The shell has taken such a write and not reported it as durable yet. */
interface Write {
  readonly term: number;
  readonly index: number;
  readonly generation: number;
  /** A snapshot is durable with the write that carries it, or with any later one. */
  readonly restoring: SnapshotMark | null;
}

/**
 * The membership counts from `index` on. A literal would share its shape with all that begin with an
 * `index`. V8 retires that shape when one of those holds a float, and may then throw away the code
 * that reads this long-lived object each time that it has compiled it.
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
 * A log is up to date if its last entry has a higher term than the other's, or the same term and no
 * lower an index.
 */
export function isUpToDate(
  term: number,
  index: number,
  ownTerm: number,
  ownIndex: number,
): boolean {
  return term > ownTerm || (term === ownTerm && index >= ownIndex);
}

export class RaftLog {
  readonly #store: LogStore;
  /** These are the entries from `#offset` on. The store has those before. */
  #unstable: Entry[] = [];
  #offset: number;
  /** The next entry to hand out for writing has this index. */
  #writeNext: number;
  /**
   * Each truncation raises the generation, for writes from before it prove nothing about the
   * entries that stand there now.
   */
  #generation = 0;
  #writes: Write[] = [];
  #commit: number;
  #applied: number;
  /** Entries up to this index were handed out to be applied. */
  #applying: number;
  /** Chunks that were handed out and are not applied yet are listed here, the oldest first. */
  #applyChunks: { readonly index: number; readonly bytes: number }[] = [];
  #applyingBytes = 0;
  readonly #applyingBytesMax: number;
  /** The store may show the log from before an accepted snapshot until that is durable. */
  #restoring: SnapshotMark | null = null;
  /**
   * All memberships of the log ascend by index, and the last one counts from its append on. A
   * truncation takes back each that it hits, which may be several.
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
    // The commit is written without a sync, so that the books may be ahead of it. Whatever was
    // applied was committed.
    this.#commit = Math.max(commit, applied);
    this.#applied = applied;
    this.#applying = applied;
    this.#applyingBytesMax = applyingBytesMax;
    this.#memberships = [new MembershipAt(first - 1, store.startMembership() ?? configured)];
    for (const entry of store.memberships()) this.#noteMembership(entry);
  }

  /** The membership of the last such entry in the log counts, committed or not. */
  get membership(): Membership {
    return (this.#memberships.at(-1) as MembershipAt).membership;
  }

  /** The entry or snapshot at this index brought the membership. */
  get membershipIndex(): number {
    return (this.#memberships.at(-1) as MembershipAt).index;
  }

  /** This membership would count if everything uncommitted were taken back. */
  get committedMembership(): Membership {
    const at = this.#memberships.findLast(({ index }) => index <= this.#commit);
    return (at ?? (this.#memberships[0] as MembershipAt)).membership;
  }

  #noteMembership(entry: Entry): void {
    const membership = decodeMembership(entry.payload);
    this.#memberships.push(new MembershipAt(entry.index, membership));
  }

  /** A snapshot was accepted and is not durable yet. */
  get restoring(): boolean {
    return this.#restoring !== null;
  }

  get commit(): number {
    return this.#commit;
  }

  get applied(): number {
    return this.#applied;
  }

  /** Entries up to this index are on this replica's disk. */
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

  /** The term is known from `firstIndex() - 1` to `lastIndex()`. */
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

  /** Entries that are compacted or beyond the end match nothing. */
  matches(index: number, term: number): boolean {
    return index <= this.lastIndex() && index >= this.firstIndex() - 1 && this.term(index) === term;
  }

  /**
   * Returns the first entries of [lo, hi) that have `maxBytes` of payload together, but at least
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
    if (entry.kind === EntryKind.membership) this.#noteMembership(entry);
  }

  /**
   * Takes a leader's entries, and returns the first index that has changed, or 0. The caller has
   * checked that the logs match before them. Only a real conflict truncates: a delayed append must
   * not take back entries that are here already, nor those behind them.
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

  /** The log starts anew after the snapshot, with all up to there committed and applied. */
  restore(mark: SnapshotMark): void {
    if (mark.index <= this.#commit)
      throw new InvariantError(`snapshot ${mark.index} is not beyond commit ${this.#commit}`);
    this.#generation++;
    this.#unstable = [];
    this.#offset = mark.index + 1;
    this.#writeNext = mark.index + 1;
    this.#commit = mark.index;
    this.#applied = mark.index;
    this.#applying = mark.index;
    this.#applyChunks = [];
    this.#applyingBytes = 0;
    this.#restoring = mark;
    this.#memberships.length = 0;
    this.#memberships.push(new MembershipAt(mark.index, mark.membership));
  }

  /** A follower whose next entry is compacted can be given this state. */
  snapshot(): SnapshotMark | null {
    const mark = this.#store.snapshot();
    if (mark === null) return null;
    if (mark.index < this.firstIndex() - 1 || mark.index > this.#applied) {
      throw new InvariantError(
        `snapshot ${mark.index} is outside [${this.firstIndex() - 1}, ${this.#applied}]`,
      );
    }
    return mark;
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
   * The commit never moves back. A commit beyond the end means that this replica has lost entries
   * which it had acknowledged.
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

  /** Each entry is handed out for writing once. */
  takeUnwritten(): readonly Entry[] {
    const entries = this.#unstable.slice(this.#writeNext - this.#offset);
    this.#writeNext = this.lastIndex() + 1;
    return entries;
  }

  /**
   * The shell begins to write everything up to the end of the log, and reports the returned pair
   * once that is on disk.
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
   * A write is on disk, and all before it. After a truncation a later write may have the same term
   * and index, so the pair is matched with the oldest such write.
   */
  endWrite(term: number, index: number): void {
    const at = this.#writes.findIndex((write) => write.term === term && write.index === index);
    const write = this.#writes[at];
    if (write === undefined)
      throw new InvariantError(`durable(${term}, ${index}) matches no write under way`);
    this.#writes.splice(0, at + 1);
    // A truncation behind the snapshot doesn't take it back.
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
   * Entries are applied once they are committed and durable here. Those under way to the state
   * machine are bounded in bytes, which a single entry may exceed.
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
