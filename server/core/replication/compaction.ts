import type { Books } from '../books/books.ts';
import { COMPACT_MS } from '../limits.ts';
import type { Log } from '../log/log.ts';
import type { RaftGroup } from './group.ts';

/** How much of one unit's log is retained by compaction. */
export interface LogRetention {
  /** Bytes of the unit's entries that the log normally keeps, for peers that come back. */
  readonly keepBytes: number;
  /**
   * Size to which the unit's log may grow while a reachable peer or a snapshot's receiver needs its
   * entries.
   */
  readonly neededBytesMax: number;
  /**
   * Bytes of the unit's entries to retain while erased remittance information is physically removed
   * from the log. That rewrites every retained entry, so fewer make it cheaper.
   */
  readonly purgeKeepBytes: number;
}

export interface CompactionOptions {
  readonly unit: number;
  readonly books: Books;
  /**
   * Returns the limits on how many bytes of this unit's entries the server's shared log retains.
   * They may change between calls.
   */
  readonly sizes: () => LogRetention;
  /**
   * Returns the log index of a snapshot that is being sent to a peer, or was just sent, or null.
   * The peer will need the later entries, so compaction should keep them.
   */
  pinnedAt(): number | null;
  fatal(error: Error): void;
}

/**
 * Raft log compaction for one unit. It drops only entries that the unit's database holds durably
 * (openraft#437), and keeps those that a reachable peer or a snapshot's receiver still needs
 * (braft, typesense#2859). That retention is bounded: a peer that lags further gets a snapshot.
 */
export class LogCompactor {
  readonly #options: CompactionOptions;
  readonly #log: Log;
  readonly #group: RaftGroup;
  #dueMs = 0;
  #syncing = false;
  #through = 0;
  /**
   * Cached compaction points, measured when the log ended at `last`: the last index to drop to meet
   * the normal size limit (`kept`), and to meet the higher limit for lagging peers
   * (`neededAtMost`).
   */
  #beyond = { last: 0, kept: 0, neededAtMost: 0 };

  constructor(options: CompactionOptions, log: Log, group: RaftGroup) {
    this.#options = options;
    this.#log = log;
    this.#group = group;
  }

  get isSyncing(): boolean {
    return this.#syncing;
  }

  /**
   * Requests compaction up to `index`, however short the log is. It still waits for the database,
   * snapshot transfers and reachable peers. An unreachable peer will get a snapshot.
   */
  dropThrough(index: number): void {
    this.#through = index;
  }

  /**
   * Syncs the unit's database and compacts the log, if that is due and worthwhile. Call it
   * periodically.
   */
  tick(nowMs: number): void {
    if (nowMs < this.#dueMs || this.#syncing) return;
    this.#dueMs = nowMs + COMPACT_MS;
    this.#measure();
    // Books, peers and snapshots advance even if the log doesn't grow, so they are checked each
    // time.
    if (!this.#isWorthIt(this.#wanted(this.#options.books.index()))) return;
    this.#syncing = true;
    this.#options.books.sync((error, durableIndex) => {
      this.#syncing = false;
      if (error !== null) this.#options.fatal(error);
      else this.#compact(this.#wanted(durableIndex));
    });
  }

  /**
   * Recomputes up to which indexes the log exceeds its size limits. That reads all entries' sizes,
   * so it waits until the log has grown by a sixteenth.
   */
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

  /**
   * Whether to compact up to `index`. A compaction costs a log record, so it must drop at least an
   * eighth of the entries, or reach an explicitly requested index.
   */
  #isWorthIt(index: number): boolean {
    const stored = this.#log.unit(this.#options.unit);
    const first = stored.firstIndex();
    if (this.#through >= first && index >= this.#through) return true;
    return index >= first && (index - first + 1) * 8 > stored.lastIndex() - first;
  }

  /**
   * Returns the last log index that may be dropped, if the unit's database is durable up to
   * `durableIndex`.
   */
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
   * Returns the index that all reachable peers have replicated. On a follower it is infinite,
   * because nobody fetches entries from it.
   */
  #matchedByAll(): number {
    const { raft } = this.#group;
    if (raft.role !== 'leader') return Number.POSITIVE_INFINITY;
    const active = raft.status().peers.filter((peer) => peer.recentlyActive);
    return Math.min(...active.map((peer) => peer.match));
  }
}
