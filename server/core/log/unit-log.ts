import { decodeMembership } from '../../../consensus/membership.ts';
import {
  type Entry,
  EntryKind,
  type HardState,
  type LogPosition,
  type LogStore,
  type Membership,
  type SnapshotMark,
} from '../../../consensus/types.ts';
import type { Disk } from '../disk.ts';
import { Drops } from './drops.ts';
import type { CachedUnit } from './entry-cache.ts';
import { check } from './error.ts';
import { Positions } from './positions.ts';
import { readNeighbours } from './read-entries.ts';
import { RecentEntries } from './recent-entries.ts';
import { recordBytes } from './record.ts';
import type { Segments } from './segments.ts';
import { TermRuns } from './term-runs.ts';
import type { UnitState } from './unit-state.ts';
import type { ReplicaState } from './votes.ts';
import type { RecordPosition } from './write-buffer.ts';

/** An entry whose segment is gone has this position until a later record says where it lies now. */
const NOWHERE: RecordPosition = { segment: 0, offset: 0, seed: 0 };
const NO_BOOKS: LogPosition = { index: 0, term: 0 };

/** One unit's part of the log. Appended entries show at once, whether they are durable or not. */
export class UnitLog implements LogStore, CachedUnit {
  readonly id: number;
  readonly drops: Drops;
  /**
   * True while entries that this replica may have acknowledged are lost; it must not vote before it
   * has them again.
   */
  recovering = false;
  /**
   * While the unit is recovering, this is how far its log went before the loss, or null if nothing
   * tells. Any other unit that has this is in doubt: a flush that went so far is torn or corrupt.
   */
  held: LogPosition | null = null;
  /** A unit whose copy is not simply here is `recovering` too, though nothing is damaged. */
  copy: ReplicaState = 'here';
  readonly #disk: Disk;
  readonly #segments: Segments;
  #positions = new Positions();
  readonly #terms = new TermRuns();
  readonly #recent = new RecentEntries();
  #hardState: HardState = { term: 0, vote: 0, commit: 0 };
  /**
   * The log starts after this mark. It is null if the log began empty and nothing was compacted
   * yet.
   */
  #start: SnapshotMark | null = null;
  #booksMark: SnapshotMark | null = null;
  #installing: LogPosition = NO_BOOKS;
  #membershipIndexes: number[] = [];
  /** Entries whose new position on disk is not written yet. */
  readonly #moved = new Map<number, Entry>();
  /** Entries after this index lie on disk in the order of their indexes. */
  #unorderedTo = 0;
  #hasRecords = false;

  constructor(id: number, disk: Disk, segments: Segments) {
    this.id = id;
    this.#disk = disk;
    this.#segments = segments;
    this.drops = new Drops(segments);
  }

  /** True if the unit is recovering or in doubt. */
  get mayLack(): boolean {
    return this.recovering || this.held !== null;
  }

  get hasRecords(): boolean {
    return this.#hasRecords;
  }

  firstIndex(): number {
    return this.#positions.first;
  }

  lastIndex(): number {
    return this.#positions.last;
  }

  get end(): LogPosition {
    const index = this.lastIndex();
    return { term: this.term(index), index };
  }

  /** The entry that the log starts after has a term too (C128). */
  term(index: number): number {
    check(
      index >= this.firstIndex() - 1 && index <= this.lastIndex(),
      `unit ${this.id} has no index ${index}`,
    );
    return index < this.firstIndex() ? (this.#start?.term ?? 0) : this.#terms.at(index);
  }

  hardState(): HardState {
    return this.#hardState;
  }

  /**
   * The result is a prefix of [lo, hi) with at most `maxBytes` of payload, but at least one entry
   * if lo < hi.
   */
  entries(lo: number, hi: number, maxBytes: number): Entry[] {
    check(
      lo >= this.firstIndex() && hi <= this.lastIndex() + 1,
      `unit ${this.id} has not all of [${lo}, ${hi})`,
    );
    const found: Entry[] = [];
    let end = lo;
    let bytes = 0;
    while (end < hi) {
      bytes += this.#positions.payloadBytes(end);
      if (bytes > maxBytes && end > lo) break;
      end += 1;
    }
    const recentFrom = this.#recentFrom();
    let next = lo;
    while (next < Math.min(end, recentFrom)) {
      const moved = this.#moved.get(next);
      const stop = this.#nextMoved(next, Math.min(end, recentFrom));
      if (moved !== undefined) next = found.push(moved) + lo;
      else next = readNeighbours(this.#disk, this.id, this.#positions, next, stop, found);
    }
    for (; next < end; next++) found.push(this.#recent.at(next - recentFrom));
    return found;
  }

  startMembership(): Membership | null {
    return this.#start?.membership ?? null;
  }

  memberships(): readonly Entry[] {
    return this.#membershipIndexes.map((index) => this.entries(index, index + 1, 0)[0]!);
  }

  /** The membership in force at `index`, or null if the log says nothing of it. */
  membershipAt(index: number): Membership | null {
    const at = this.#membershipIndexes.findLast((held) => held <= index);
    if (at === undefined) return this.startMembership();
    return decodeMembership(this.entries(at, at + 1, 0)[0]!.payload);
  }

  /**
   * A peer that needs compacted entries gets the books at this mark, which is never behind the
   * log's start.
   */
  snapshot(): SnapshotMark | null {
    const held = this.#booksMark;
    return held !== null && held.index >= this.firstIndex() - 1 ? held : this.#start;
  }

  /** The caller says here which state the books hold by now. */
  setBooksMark(mark: SnapshotMark): void {
    this.#booksMark = mark;
  }

  /**
   * Books at this position may be in force though the log was not reset to them yet. Index 0 means
   * that there are none.
   */
  get installing(): LogPosition {
    return this.#installing;
  }

  /** The entries from this index on have at most `bytes` of payload together. */
  firstIndexWithin(bytes: number): number {
    let left = bytes;
    let index = this.lastIndex();
    for (; index >= this.firstIndex(); index--) {
      left -= this.#positions.payloadBytes(index);
      if (left < 0) break;
    }
    return index + 1;
  }

  /**
   * Appends an entry, which drops what the unit had from its index on. `cached` is null if the
   * entry is on disk only. Only `Log` may call this.
   */
  push(
    index: number,
    term: number,
    kind: number,
    position: RecordPosition,
    payloadBytes: number,
    cached: Entry | null,
  ): void {
    if (index <= this.lastIndex()) this.#truncate(index);
    this.#positions.push(position, payloadBytes);
    this.#use(position, payloadBytes);
    this.#terms.push(index, term);
    if (kind === EntryKind.membership) this.#membershipIndexes.push(index);
    if (cached !== null) this.#recent.push(cached);
    this.#hasRecords = true;
  }

  /**
   * Drops all entries up to `mark.index`. If any entry is to stay, the one at `mark.index` must
   * have `mark.term`. Only `Log` may call this.
   */
  startAfter(mark: SnapshotMark): void {
    const { index } = mark;
    const recentFrom = this.#recentFrom();
    this.#recent.dropOldest(Math.min(index, this.lastIndex()) + 1 - recentFrom);
    this.#free(this.firstIndex(), Math.min(index, this.lastIndex()));
    this.#positions.startAt(index + 1);
    this.#terms.startAt(index + 1);
    this.#membershipIndexes = this.#membershipIndexes.filter((held) => held > index);
    this.#start = mark;
    this.drops.add(index);
    const { term, vote, commit } = this.#hardState;
    this.setHardState({ term, vote, commit: Math.max(commit, index) });
  }

  /** Drops all entries and starts after `mark`. Only `Log` may call this. */
  reset(mark: SnapshotMark): void {
    if (this.lastIndex() >= this.firstIndex()) this.#truncate(this.firstIndex());
    this.startAfter(mark);
    this.#installing = NO_BOOKS;
  }

  /** Drops all but term and vote. Only `Log` may call this. */
  empty(): void {
    if (this.lastIndex() > 0) this.drops.emptied();
    if (this.lastIndex() >= this.firstIndex()) this.#truncate(this.firstIndex());
    this.#positions = new Positions();
    this.#terms.set([]);
    this.#start = null;
    this.#booksMark = null;
    this.#installing = NO_BOOKS;
    this.#unorderedTo = 0;
    this.setHardState({ ...this.#hardState, commit: 0 });
  }

  /** Only `Log` may call this, since a record must go with it. */
  setInstalling(books: LogPosition): void {
    this.#installing = books;
    this.#hasRecords = true;
  }

  /** Only `Log` may call this, since a record must go with it. */
  setHardState(hardState: HardState): void {
    this.#hardState = hardState;
    this.#hasRecords = true;
  }

  /** True if the unit still has the entry, and this is where it was last written. */
  liesAt(index: number, { segment, offset }: RecordPosition): boolean {
    return this.offsetIn(segment, index) === offset;
  }

  /**
   * Gives the entry a new place on disk. `moved` is the entry itself if it is not written there
   * yet: it stays in memory until `finishMove`. Only `Log` may call this.
   */
  move(
    index: number,
    kind: number,
    position: RecordPosition,
    payloadBytes: number,
    moved: Entry | null,
  ): void {
    this.#free(index, index);
    if (moved !== null) this.#moved.set(index, moved);
    this.#positions.move(index, position, payloadBytes);
    this.#use(position, payloadBytes);
    this.#unorderedTo = Math.max(this.#unorderedTo, index);
    if (kind !== EntryKind.membership || this.#membershipIndexes.includes(index)) return;
    this.#membershipIndexes.push(index);
    this.#membershipIndexes.sort((a, b) => a - b);
  }

  /** The moved entry has been written to its new place, so it can be read from there. */
  finishMove(moved: Entry): void {
    if (this.#moved.get(moved.index) === moved) this.#moved.delete(moved.index);
  }

  /** Lists the entries that lie in this segment, ascending. */
  indexesIn(segment: number): number[] {
    const found: number[] = [];
    for (let index = this.firstIndex(); index <= this.lastIndex(); index++) {
      const lying = this.#positions.segment(index);
      if (lying === segment) found.push(index);
      else if (lying > segment && index > this.#unorderedTo) break;
    }
    return found;
  }

  /** The result is null unless the unit still has the entry, and in this segment. */
  offsetIn(segment: number, index: number): number | null {
    if (index < this.firstIndex() || index > this.lastIndex()) return null;
    return this.#positions.segment(index) === segment ? this.#positions.offset(index) : null;
  }

  state(): UnitState {
    return {
      lastIndex: this.lastIndex(),
      hardState: this.#hardState,
      start: this.#start,
      installing: this.#installing,
      runs: this.#terms.all,
    };
  }

  /**
   * Gives a unit without records the state that a segment began with. Where its entries lie is
   * still to be read.
   */
  restore(state: UnitState): void {
    const { lastIndex, hardState, start, installing, runs } = state;
    this.#start = start;
    if (start !== null) this.drops.add(start.index, 0);
    this.#installing = installing;
    this.#positions.startAt(1 + (start?.index ?? 0));
    while (this.lastIndex() < lastIndex) this.#positions.push(NOWHERE, 0);
    this.#terms.set(runs);
    this.#unorderedTo = lastIndex;
    this.setHardState(hardState);
  }

  /** Drops whatever goes beyond `state`, because a loss has left no more than that. */
  cutTo(state: UnitState): void {
    if (state.lastIndex < this.lastIndex()) this.#truncate(state.lastIndex + 1);
    if (state.start !== null && state.start.index >= this.firstIndex())
      this.startAfter(state.start);
    this.#installing = state.installing;
    this.setHardState(state.hardState);
  }

  /** The first entry whose place on disk is unknown, or 0 if there is none. */
  firstMissing(): number {
    const last = Math.min(this.#unorderedTo, this.lastIndex());
    for (let index = this.firstIndex(); index <= last; index++) {
      if (this.#positions.segment(index) === 0) return index;
    }
    return 0;
  }

  forget(entry: Entry): void {
    this.#recent.forget(entry);
  }

  /**
   * The oldest entry held in memory has this index; if there is none, the next entry will have it.
   */
  #recentFrom(): number {
    return this.lastIndex() + 1 - this.#recent.count;
  }

  #use(position: RecordPosition, payloadBytes: number): void {
    this.#segments.use(position.segment, recordBytes(payloadBytes));
  }

  /** Entries without a place on disk were never counted as live. */
  #free(from: number, to: number): void {
    for (let index = from; index <= to; index++) {
      this.#moved.delete(index);
      const segment = this.#positions.segment(index);
      if (segment === 0) continue;
      this.#segments.free(segment, recordBytes(this.#positions.payloadBytes(index)));
    }
  }

  /**
   * The first entry from `index` on that must be read from memory, or `end` if there is none before
   * it.
   */
  #nextMoved(index: number, end: number): number {
    if (this.#moved.size === 0) return end;
    while (index < end && !this.#moved.has(index)) index++;
    return index;
  }

  #truncate(index: number): void {
    this.#recent.dropNewest(this.lastIndex() + 1 - index);
    this.#free(index, this.lastIndex());
    this.#positions.truncate(index - 1);
    this.#terms.truncate(index);
    while ((this.#membershipIndexes.at(-1) ?? 0) >= index) this.#membershipIndexes.pop();
  }
}
