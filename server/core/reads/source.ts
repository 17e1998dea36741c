import type { Machine } from '../../../ledger/machine/machine.ts';
import type { IsInScope } from '../access/scope.ts';
import type { Books } from '../books/books.ts';

/** The highest valid timestamp, in ns. */
export const TIMESTAMP_MAX = 2n ** 63n - 1n;

/**
 * The part of a unit's in-memory state machine that reads use. It reflects the applied log index.
 */
export type MachineReads = Pick<
  Machine,
  | 'unit'
  | 'index'
  | 'lastTimestamp'
  | 'ruleVersion'
  | 'horizon'
  | 'owns'
  | 'accountCount'
  | 'findAccount'
  | 'readAccount'
  | 'blocksOf'
  | 'firstAccountFrom'
  | 'accountsOfLedger'
  | 'accountLatestTransfer'
  | 'findResidentTransfer'
  | 'pendingStateOf'
  | 'lastRowTimestamp'
  | 'dirtyRows'
  | 'dirtyRequested'
  | 'dirtyNotes'
  | 'dirtyAccountTransfers'
  | 'visitDirty'
  | 'newestStoredRow'
> & { readonly progress: Pick<Machine['progress'], 'findOpen'> };

/**
 * The methods of a unit's SQLite database (books) that reads use, for transfers that have left
 * memory. The database may also hold some that are still in memory.
 */
export type BooksReads = Pick<
  Books,
  | 'lookUp'
  | 'accountTransfers'
  | 'scan'
  | 'balancesAt'
  | 'requestedAt'
  | 'notesAt'
  | 'notesBetween'
  | 'notesWithReference'
  | 'erasuresAfter'
>;

/**
 * One unit as reads see it: the in-memory state machine and the SQLite database (books) together
 * hold everything that is applied.
 */
export interface ReadSource {
  readonly machine: MachineReads;
  readonly books: BooksReads;
  /** Checks whether an account of any unit on this server is in a caller's access scope. */
  readonly isInside?: IsInScope;
}
