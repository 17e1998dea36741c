import { isUpToDate } from '../../../consensus/log.ts';
import { decodeMembership } from '../../../consensus/membership.ts';
import type { BooksImage } from '../../../ledger/write-batch.ts';
import { codedError, EvenkeelError } from '../error.ts';
import type { Log } from '../log/log.ts';
import type { UnitLog } from '../log/unit-log.ts';

const REPLACE =
  "move the content of this server's data folder elsewhere, and add the server under a new id with 'evenkeel member replace'";

const LOG_LOST = 'log_lost';

/**
 * At startup, reconciles a replica's Raft log with its SQLite database (books), and throws if they
 * can't belong together. Entries are applied only once they are locally durable, so the database
 * may be ahead of the log in just two cases:
 * - a crash interrupted the installation of a snapshot, whose intent the log had recorded;
 * - corruption has destroyed log entries.
 * The log then restarts from the database's index, and nothing is lost if the database covers all
 * missing entries. Any other log that is behind its database was restored from an older copy, and
 * may have forgotten votes and acknowledgements.
 */
export function startLog(log: Log, { unit, index, term, membership }: BooksImage): void {
  if (log.wasEmpty && index > 0) {
    const text =
      `the books of unit ${unit} end at entry ${index}, but there is no log: the record of this server's votes ` +
      `was lost with the log; ${REPLACE}`;
    throw codedError(LOG_LOST, text);
  }
  const stored = log.unit(unit);
  // Corruption can resurrect the entries of a deleted replica, under the books of its successor.
  if (index < stored.firstIndex() - 1 && stored.recovering) log.empty(unit);
  if (index < stored.firstIndex() - 1) {
    const text =
      `the books of unit ${unit} end at entry ${index}, but the log begins after entry ` +
      `${stored.firstIndex() - 1}: the disk has lost commits, or the books were put back from an older copy`;
    throw codedError('books_behind', text);
  }
  if (index <= stored.lastIndex() && stored.term(index) === term) {
    // The announced snapshot was never activated. It is fetched again if it is still needed.
    if (stored.installing.index > 0) log.setInstalling(unit, { index: 0, term: 0 });
    return;
  }
  const { held, installing } = stored;
  // The books have applied entries of the flush that looks torn, so it was durable, and is in fact
  // corrupt.
  if (held !== null && index <= held.index && index !== installing.index) log.confirmLoss(unit);
  if (!mayBeAhead(stored, index, term)) {
    const text =
      `the books of unit ${unit} end at entry ${index} of term ${term}, which the log, up to entry ` +
      `${stored.lastIndex()} of term ${stored.term(stored.lastIndex())}, does not have: the log was restored from an ` +
      `older backup, or the books from elsewhere, so votes and acknowledged entries are lost; ${REPLACE}`;
    throw codedError('books_ahead', text);
  }
  if (membership === null) throw new Error(`unit ${unit}: the books don't say who replicates it`);
  log.reset(unit, { index, term, membership: decodeMembership(membership) });
  if (held !== null && isUpToDate(term, index, held.term, held.index)) log.finishRecovery(unit);
}

export function isBooksBehind(error: unknown): error is EvenkeelError {
  return error instanceof EvenkeelError && error.code === 'books_behind';
}

/**
 * Prepares the Raft log at startup for a unit whose database is unusable, so that it runs on its
 * log alone: cancels any unfinished snapshot installation. Rethrows `cause` if there is no log
 * either.
 */
export function startLogAlone(log: Log, unit: number, cause: Error): void {
  if (log.wasEmpty) throw cause;
  if (log.unit(unit).installing.index > 0) log.setInstalling(unit, { index: 0, term: 0 });
}

/**
 * Returns the fatal error for a disk that has lost entries which it had reported as synced. The
 * loss shows when a leader's heartbeat commits entries that this server acknowledged but no longer
 * has.
 */
export function lostEntriesError(
  unit: number,
  leader: number,
  commit: number,
  last: number,
): EvenkeelError {
  const text =
    `server ${leader} relies on entries of unit ${unit} up to ${commit}, which this server acknowledged, but this server's ` +
    `log ends at ${last}: the disk lost data that it had reported as synced; check the disk, ${REPLACE}`;
  return codedError(LOG_LOST, text);
}

export function isLogLost(error: unknown): boolean {
  return error instanceof EvenkeelError && error.code === LOG_LOST;
}

/**
 * Whether a replica's database, at `index` and `term`, may legitimately be ahead of its Raft log.
 * It may if the log recorded the intent to install exactly that snapshot, or has lost entries to
 * corruption. Corruption never loses the current term, so the database's term must not be higher.
 */
function mayBeAhead(stored: UnitLog, index: number, term: number): boolean {
  const { installing, recovering } = stored;
  if (installing.index === index && installing.term === term) return true;
  return recovering && term <= stored.hardState().term;
}
