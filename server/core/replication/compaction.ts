import type { Books } from '../books/books.ts';
import { COMPACT_MS } from '../limits.ts';
import type { Log } from '../log/log.ts';
import type { Group } from './group.ts';

export interface KeptSizes {
  /** The log keeps this much of the unit's entries for peers that come back. */
  readonly keepBytes: number;
  /**
   * The unit's log may grow to this size while a peer in touch, or a copy of the books, needs its
   * entries.
   */
  readonly neededBytesMax: number;
  /** It keeps at most this much while the log is purged, which rewrites all that is kept. */
  readonly purgeKeepBytes: number;
}

export interface CompactionOptions {
  readonly unit: number;
  readonly books: Books;
  /** The unit's share of the log may change. */
  readonly sizes: () => KeptSizes;
  /** A copy of the books needs the entries after this index; null if none is being made. */
  pinnedAt(): number | null;
  fatal(error: Error): void;
}

/**
 * Drops old entries from a unit's log: only entries that the books hold durably (C127,
 * openraft#437), none that a peer in touch still lacks, and none that a copy of the books under way
 * needs (braft, typesense#2859). The last two are bounded: a peer that lags further gets the books.
 */
export class Compaction {
  readonly #options: CompactionOptions;
  readonly #log: Log;
  readonly #group: Group;
  #dueMs = 0;
  #syncing = false;
  #through = 0;
  /** When the log ended at `last`, the entries up to these lay beyond each of the two sizes. */
  #beyond = { last: 0, kept: 0, neededAtMost: 0 };

  constructor(options: CompactionOptions, log: Log, group: Group) {
    this.#options = options;
    this.#log = log;
    this.#group = group;
  }

  get isSyncing(): boolean {
    return this.#syncing;
  }

  /**
   * Drops the entries up to `index` however short the log is. That waits for the books, for copies
   * of them, and for peers in touch; a peer that is away will get the books.
   */
  dropThrough(index: number): void {
    this.#through = index;
  }

  /** Call this every step. */
  tick(nowMs: number): void {
    if (nowMs < this.#dueMs || this.#syncing) return;
    this.#dueMs = nowMs + COMPACT_MS;
    this.#measure();
    // Books, peers and copies move on while the log stands still, so they are looked at each time.
    if (!this.#isWorthIt(this.#wanted(this.#options.books.index()))) return;
    this.#syncing = true;
    this.#options.books.sync((error, durableIndex) => {
      this.#syncing = false;
      if (error !== null) this.#options.fatal(error);
      else this.#compact(this.#wanted(durableIndex));
    });
  }

  /** This reads the sizes of all entries, so it waits until the log has grown by a sixteenth. */
  #measure(): void {
    const { unit, sizes } = this.#options;
    const stored = this.#log.unit(unit);
    const last = stored.lastIndex();
    if ((last - this.#beyond.last) * 16 < last - stored.firstIndex()) return;
    const { keepBytes, neededBytesMax } = sizes();
    const kept = stored.firstIndexWithin(keepBytes) - 1;
    const isLonger = kept >= stored.firstIndex();
    const neededAtMost = isLonger ? stored.firstIndexWithin(neededBytesMax) - 1 : kept;
    this.#beyond = { last, kept, neededAtMost };
  }

  #compact(index: number): void {
    const { unit } = this.#options;
    if (!this.#isWorthIt(index)) return;
    const membership = this.#group.membershipAt(index);
    this.#log.compact(unit, { index, term: this.#log.unit(unit).term(index), membership });
  }

  /** Each compaction costs a record, so it must drop at least an eighth of the entries. */
  #isWorthIt(index: number): boolean {
    const stored = this.#log.unit(this.#options.unit);
    const first = stored.firstIndex();
    if (this.#through >= first && index >= this.#through) return true;
    return index >= first && (index - first + 1) * 8 > stored.lastIndex() - first;
  }

  /** The last index that may be dropped. */
  #wanted(durableIndex: number): number {
    const { unit, sizes } = this.#options;
    const stored = this.#log.unit(unit);
    const { neededAtMost } = this.#beyond;
    const purged = this.#log.isPurging ? stored.firstIndexWithin(sizes().purgeKeepBytes) - 1 : 0;
    const kept = Math.max(this.#beyond.kept, this.#through, purged);
    if (kept < stored.firstIndex()) return kept;
    const needed = Math.min(this.#matchedByAll(), this.#options.pinnedAt() ?? kept);
    return Math.min(kept, Math.max(needed, neededAtMost), durableIndex);
  }

  /**
   * All peers in touch hold the entries up to here. Nobody asks a follower for entries, so on one
   * there is no bound.
   */
  #matchedByAll(): number {
    const { raft } = this.#group;
    if (raft.role !== 'leader') return Number.POSITIVE_INFINITY;
    const active = raft.status().peers.filter((peer) => peer.recentlyActive);
    return Math.min(...active.map((peer) => peer.match));
  }
}
