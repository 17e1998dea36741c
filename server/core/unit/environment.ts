import type { Entry } from '../../../consensus/types.ts';
import type { EntryResults } from '../../../ledger/machine/machine.ts';
import type { Books } from '../books/books.ts';
import type { Clock } from '../clock.ts';
import type { LogLine } from '../log-line.ts';

/**
 * The clock, storage and callbacks that a unit's replica gets from outside the deterministic core.
 */
export interface UnitEnvironment {
  readonly clock: Clock;
  readonly log: LogLine;
  /** Opens the unit's SQLite database (books), and creates an empty one if there is none. */
  openBooks(unit: number): Books;
  /**
   * Asks the host to run an event-loop iteration of the server soon, because work has arrived from
   * the gateway or the disk.
   */
  wake(): void;
  /**
   * Observes each applied entry, for the simulator's checkers. `results` is null if the entry is no
   * command, and is valid only during the call.
   */
  applied?(unit: number, entry: Entry, results: EntryResults | null): void;
  /** Reports the time from proposing to applying an entry that this server proposed as leader. */
  committed?(tookMs: number): void;
  /**
   * Ends the process at once with this error, because an invariant is broken or a disk has failed.
   */
  fatal(error: Error): void;
}
