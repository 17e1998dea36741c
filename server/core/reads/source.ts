import type { Machine } from '../../../ledger/machine/machine.ts';
import type { IsInside } from '../access/scope.ts';
import type { Books } from '../books/books.ts';

/** Timestamps in ns end here. */
export const TIMESTAMP_MAX = 2n ** 63n - 1n;

/** Reads need this much of a unit's machine, which stands at the applied index. */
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
 * Reads need this much of a unit's books: rows that have left memory. The books may hold more rows
 * than those.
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

/** One unit as reads see it: memory and books together hold everything that is applied. */
export interface Source {
  readonly machine: MachineReads;
  readonly books: BooksReads;
  /** This knows the accounts of all units on the same server. */
  readonly isInside?: IsInside;
}
