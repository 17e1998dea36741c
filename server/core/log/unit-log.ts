import { decodeMembership } from '../../../consensus/membership.ts';
import {
  type Entry,
  EntryKind,
  type HardState,
  type LogPosition,
  type LogStore,
  type Membership,
  type SnapshotMeta,
} from '../../../consensus/types.ts';
import type { Disk } from '../disk.ts';
import { DroppedEntries } from './dropped-entries.ts';
import type { CachedUnit } from './entry-cache.ts';
import { check } from './error.ts';
import { EntryPositions } from './positions.ts';
import { readNeighbours } from './read-entries.ts';
import { RecentEntries } from './recent-entries.ts';
import { recordBytes } from './record.ts';
import type { LogSegments } from './segments.ts';
import { TermRuns } from './term-runs.ts';
import type { UnitLogState } from './unit-state.ts';
import type { ReplicaState } from './votes.ts';
import type { RecordPosition } from './write-buffer.ts';

/**
 * Placeholder position, during recovery, of an entry whose original segment is gone, until its
 * rewritten record is found.
 */
const NOWHERE: RecordPosition = { segment: 0, offset: 0, seed: 0 };
const NO_SNAPSHOT: LogPosition = { index: 0, term: 0 };

/**
 * One unit's Raft log within the server's shared write-ahead log. Appended entries are visible at
 * once, even before they are durable.
 */
export class UnitLog implements LogStore, CachedUnit {
  readonly id: number;
  readonly drops: DroppedEntries;
  /**
   * Whether entries that this replica may have acknowledged are lost. Until it has them again, it
   * must not vote for a candidate that may be missing them.
   */
  recovering = false;
  /**
   * The last log position that this replica had, or may have had, before it lost entries to
   * corruption, deletion or an unreadable last flush. Null if nothing is missing, or if the
   * position is unknown.
   */
  held: LogPosition | null = null;
  /**
   * Whether the replica exists here, was deleted, or is being fetched again. In the last two cases
   * it counts as having lost acknowledged entries, although nothing is corrupt.
   */
  copy: ReplicaState = 'here';
  readonly #disk: Disk;
  readonly #segments: LogSegments;
  #positions = new EntryPositions();
  readonly #terms = new TermRuns();
  readonly #recent = new RecentEntries();
  #hardState: HardState = { term: 0, vote: 0, commit: 0 };
  /** The snapshot metadata after which the log starts. Null if the log starts at index 1. */
  #start: SnapshotMeta | null = null;
  #booksMeta: SnapshotMeta | null = null;
  #installing: LogPosition = NO_SNAPSHOT;
  #membershipIndexes: number[] = [];
  /**
   * Entries, by index, that are being copied to the end of the log and are not yet written there.
   * Reads are served from here meanwhile.
   */
  readonly #moved = new Map<number, Entry>();
  /**
   * Entries after this index are on disk in index order. Earlier ones may be out of order, because
   * segment cleaning or recovery has rewritten them elsewhere.
   */
  #unorderedTo = 0;
  #hasRecords = false;

  constructor(id: number, disk: Disk, segments: LogSegments) {
    this.id = id;
    this.#disk = disk;
    this.#segments = segments;
    this.drops = new DroppedEntries(segments);
  }

  /**
   * Whether the unit may be missing acknowledged entries: they are known to be lost, or were in an
   * unreadable last flush.
   */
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

  /** Returns the term of the entry at `index`, which may also be the last compacted entry. */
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
   * Returns a prefix of the entries [lo, hi) with at most `maxBytes` of payload, but at least one
   * entry if lo < hi.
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

  /** Returns the Raft membership in force at `index`, or null if the log has none. */
  membershipAt(index: number): Membership | null {
    const at = this.#membershipIndexes.findLast((held) => held <= index);
    if (at === undefined) return this.startMembership();
    return decodeMembership(this.entries(at, at + 1, 0)[0]!.payload);
  }

  /**
   * Returns the snapshot metadata to offer a peer that needs compacted entries. It is never behind
   * the log's start.
   */
  snapshot(): SnapshotMeta | null {
    const held = this.#booksMeta;
    return held !== null && held.index >= this.firstIndex() - 1 ? held : this.#start;
  }

  /**
   * Records the log position that the unit's SQLite database has reached, which is offered as a
   * Raft snapshot to lagging peers.
   */
  setBooksMeta(meta: SnapshotMeta): void {
    this.#booksMeta = meta;
  }

  /**
   * Position of a Raft snapshot whose installation has begun: it may already have replaced the
   * database, although the log was not yet reset to it. Index 0 means none.
   */
  get installing(): LogPosition {
    return this.#installing;
  }

  /** Returns the lowest index from which the entries' payloads total at most `bytes`. */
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
   * Appends an entry, truncating any existing ones from its index on. `cached` is null if the entry
   * is only on disk. For use within log/ only.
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
   * Compacts the log: drops all entries up to the snapshot's index. If later entries remain, the
   * one at that index must have the snapshot's term. For use within log/ only.
   */
  startAfter(meta: SnapshotMeta): void {
    const { index } = meta;
    const recentFrom = this.#recentFrom();
    this.#recent.dropOldest(Math.min(index, this.lastIndex()) + 1 - recentFrom);
    this.#free(this.firstIndex(), Math.min(index, this.lastIndex()));
    this.#positions.startAt(index + 1);
    this.#terms.startAt(index + 1);
    this.#membershipIndexes = this.#membershipIndexes.filter((held) => held > index);
    this.#start = meta;
    this.drops.add(index);
    const { term, vote, commit } = this.#hardState;
    this.setHardState({ term, vote, commit: Math.max(commit, index) });
  }

  /** Drops all entries and restarts after the given snapshot. For use within log/ only. */
  reset(meta: SnapshotMeta): void {
    if (this.lastIndex() >= this.firstIndex()) this.#truncate(this.firstIndex());
    this.startAfter(meta);
    this.#installing = NO_SNAPSHOT;
  }

  /** Drops everything except term and vote. For use within log/ only. */
  empty(): void {
    if (this.lastIndex() > 0) this.drops.emptied();
    if (this.lastIndex() >= this.firstIndex()) this.#truncate(this.firstIndex());
    this.#positions = new EntryPositions();
    this.#terms.set([]);
    this.#start = null;
    this.#booksMeta = null;
    this.#installing = NO_SNAPSHOT;
    this.#unorderedTo = 0;
    this.setHardState({ ...this.#hardState, commit: 0 });
  }

  /**
   * Sets, in memory, the position of the Raft snapshot that is being installed. Outside log/, call
   * `Log.setInstalling`, which also writes it to the log.
   */
  setInstalling(snapshot: LogPosition): void {
    this.#installing = snapshot;
    this.#hasRecords = true;
  }

  /**
   * Sets the hard state in memory. Outside log/, call `Log.setHardState`, which also writes the
   * record.
   */
  setHardState(hardState: HardState): void {
    this.#hardState = hardState;
    this.#hasRecords = true;
  }

  /** Whether the unit still has the entry, and it was last written at this position. */
  isStoredAt(index: number, { segment, offset }: RecordPosition): boolean {
    return this.offsetIn(segment, index) === offset;
  }

  /**
   * Gives an entry a new disk position. If it is not written there yet, pass it as `moved`: it is
   * then served from memory until `finishMove`. For use within log/ only.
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

  /** Releases a moved entry from memory, once it has been written at its new position. */
  finishMove(moved: Entry): void {
    if (this.#moved.get(moved.index) === moved) this.#moved.delete(moved.index);
  }

  /** Returns the indexes of the entries stored in `segment`, ascending. */
  indexesIn(segment: number): number[] {
    const found: number[] = [];
    for (let index = this.firstIndex(); index <= this.lastIndex(); index++) {
      const stored = this.#positions.segment(index);
      if (stored === segment) found.push(index);
      else if (stored > segment && index > this.#unorderedTo) break;
    }
    return found;
  }

  /**
   * Returns the entry's offset in `segment`, or null if it is stored elsewhere or the unit no
   * longer has it.
   */
  offsetIn(segment: number, index: number): number | null {
    if (index < this.firstIndex() || index > this.lastIndex()) return null;
    return this.#positions.segment(index) === segment ? this.#positions.offset(index) : null;
  }

  state(): UnitLogState {
    return {
      lastIndex: this.lastIndex(),
      hardState: this.#hardState,
      start: this.#start,
      installing: this.#installing,
      runs: this.#terms.all,
    };
  }

  /**
   * Initializes a unit from the checkpoint of its log metadata at the start of a segment. Its
   * entries' disk positions are unknown until their records are replayed.
   */
  restore(state: UnitLogState): void {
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

  /** Truncates the log to `state`, because corruption has destroyed everything beyond it. */
  cutTo(state: UnitLogState): void {
    if (state.lastIndex < this.lastIndex()) this.#truncate(state.lastIndex + 1);
    if (state.start !== null && state.start.index >= this.firstIndex())
      this.startAfter(state.start);
    this.#installing = state.installing;
    this.setHardState(state.hardState);
  }

  /** Returns the first index whose disk position is unknown, or 0 if there is none. */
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

  /** Returns the index of the oldest cached entry, or `lastIndex() + 1` if none is cached. */
  #recentFrom(): number {
    return this.lastIndex() + 1 - this.#recent.count;
  }

  #use(position: RecordPosition, payloadBytes: number): void {
    this.#segments.use(position.segment, recordBytes(payloadBytes));
  }

  /**
   * Subtracts the entries `from` to `to` (inclusive) from their segments' live bytes. Entries
   * without a disk position were never counted.
   */
  #free(from: number, to: number): void {
    for (let index = from; index <= to; index++) {
      this.#moved.delete(index);
      const segment = this.#positions.segment(index);
      if (segment === 0) continue;
      this.#segments.free(segment, recordBytes(this.#positions.payloadBytes(index)));
    }
  }

  /**
   * Returns the first index from `index` on whose entry is being moved, and so must be read from
   * memory, or `end` if there is none before it.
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
