import type { ServerId, Snapshot } from '../../../consensus/types.ts';
import type { Books } from '../books/books.ts';
import type { BooksBuild } from '../books/snapshot.ts';

/** A replica that lags too far for the log, or whose books are corrupt, as a copy needs it. */
export interface ReceivingUnit {
  readonly unit: number;
  readonly books: Books;
  /** The highest index known to be committed. A state at or below it is of no use. */
  readonly commit: number;
  /** The last index of the unit's log. */
  readonly lastLogIndex: number;
  /**
   * True while the unit's consensus core has taken a state that is not yet in force or not yet
   * durable, or while corrupt books are being replaced.
   */
  readonly isInstalling: boolean;
  readonly leads: boolean;
  /** The leader is 0 unless it is known to be another server. */
  readonly others: { readonly leader: ServerId; readonly voters: readonly ServerId[] };
  /** True if the consensus core would take this state in place of its own. */
  wantsState(message: Snapshot): boolean;
  /** False if these rules are newer than this release; its process then ends. */
  knowsRules(ruleVersion: number): boolean;
  /**
   * Gives the message to the consensus core, either because it changes nothing, or because its
   * books are installed.
   */
  step(message: Snapshot): void;
  /** Works as `step`, with finished books that the unit is to install. */
  install(message: Snapshot, build: BooksBuild): void;
  /** Stops or resumes applying entries, and gives the index of the last one. A leader goes on. */
  pauseApplying(isPaused: boolean): number;
  /**
   * Replaces the books of a paused replica by those of a committed index, without consensus. The
   * result is false if the log does not reach that far yet, or the replica has applied more.
   */
  replaceBooks(index: number, build: BooksBuild): boolean;
}
