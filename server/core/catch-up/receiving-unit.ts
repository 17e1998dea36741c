import type { ServerId, Snapshot } from '../../../consensus/types.ts';
import type { Books } from '../books/books.ts';
import type { BooksBuild } from '../books/snapshot.ts';

/**
 * The interface of a replica that receives a snapshot, because it lags behind the leader's log or
 * its books are corrupt.
 */
export interface ReceivingUnit {
  readonly unit: number;
  readonly books: Books;
  /** The highest index known to be committed. A snapshot at or below it is of no use. */
  readonly commit: number;
  /** The last index of the unit's log. */
  readonly lastLogIndex: number;
  /**
   * Whether Raft has accepted a snapshot that is not yet active and durable, or corrupt books are
   * being replaced.
   */
  readonly isInstalling: boolean;
  readonly leads: boolean;
  /**
   * The unit's leader and voters, as possible sources of a snapshot. `leader` is 0 if it is unknown
   * or this server.
   */
  readonly others: { readonly leader: ServerId; readonly voters: readonly ServerId[] };
  /** Whether Raft would accept this snapshot in place of the replica's state. */
  wantsState(message: Snapshot): boolean;
  /** Whether this release supports the cluster version. If not, the process is ended. */
  knowsRules(ruleVersion: number): boolean;
  /**
   * Passes an InstallSnapshot message to Raft without books, for a snapshot that Raft won't accept
   * anyway.
   */
  step(message: Snapshot): void;
  /** Passes an InstallSnapshot message to Raft, together with the finished books to install. */
  install(message: Snapshot, build: BooksBuild): void;
  /**
   * Pauses or resumes applying committed entries, and returns the last applied index. A replica
   * that replaces its corrupt database pauses, so that it doesn't get ahead of the snapshot that it
   * is fetching. A leader resumes by itself.
   */
  pauseApplying(isPaused: boolean): number;
  /**
   * Replaces a paused replica's books with a snapshot at a committed index, without involving Raft.
   * Returns false if the log doesn't reach that index yet, or the replica has applied beyond it.
   */
  replaceBooks(index: number, build: BooksBuild): boolean;
}
