import type { Entry } from '../../../consensus/types.ts';
import type { Results } from '../../../ledger/machine/machine.ts';
import type { Books } from '../books/books.ts';
import type { Clock } from '../clock.ts';
import type { LogLine } from '../log-line.ts';

/** A unit's replica gets these things from outside of the core. */
export interface UnitEnvironment {
  readonly clock: Clock;
  readonly log: LogLine;
  /** Makes empty books if there are none. */
  openBooks(unit: number): Books;
  /** Work has come in by itself, through the gateway or from the disk: call `turn` before long. */
  wake(): void;
  /**
   * A unit has applied an entry with these results, or null if the entry was no command. The
   * simulator's checkers watch all replicas in this way. The results are valid only until this
   * returns.
   */
  applied?(unit: number, entry: Entry, results: Results | null): void;
  /** An entry that this server has proposed as a leader is applied, so long after. */
  committed?(tookMs: number): void;
  /** An invariant is broken or a disk has failed: the process must end at once and say why. */
  fatal(error: Error): void;
}
