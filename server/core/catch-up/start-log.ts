import { isUpToDate } from '../../../consensus/log.ts';
import { decodeMembership } from '../../../consensus/membership.ts';
import type { BooksImage } from '../../../ledger/write-batch.ts';
import { EvenkeelError } from '../error.ts';
import type { Log } from '../log/log.ts';
import type { UnitLog } from '../log/unit-log.ts';

const REPLACE =
  "move the content of this server's data folder elsewhere, and add it under a new id with 'evenkeel member replace'";

const LOG_LOST = 'log_lost';

/**
 * Brings a unit's log in line with its books. Entries are applied only once they are durable here,
 * so books are ahead of their log in just two cases.
 *
 * - Copied books were being installed, as the log says, and a crash left the old log under them.
 * - Rot has taken entries of the log.
 *
 * The log then goes on from the books, and if the books cover all lost entries, nothing is lost.
 * Any other log behind its books was put back from an older copy, and does not know what this
 * server has promised since.
 */
export function startLog(log: Log, { unit, index, term, membership }: BooksImage): void {
  if (log.wasEmpty && index > 0) {
    throw new EvenkeelError(
      LOG_LOST,
      `${LOG_LOST}: the books of unit ${unit} end at entry ${index}, but there is no log: the record of this server's votes ` +
        `is gone with it; ${REPLACE}`,
    );
  }
  const stored = log.unit(unit);
  // Rot can bring back the entries of a deleted copy, under the books of the copy that came later.
  if (index < stored.firstIndex() - 1 && stored.recovering) log.empty(unit);
  if (index < stored.firstIndex() - 1) {
    throw new EvenkeelError(
      'books_behind',
      `books_behind: the books of unit ${unit} end at entry ${index}, the log begins after ` +
        `${stored.firstIndex() - 1}: the disk has lost commits, or the books were put back from an older copy`,
    );
  }
  if (index <= stored.lastIndex() && stored.term(index) === term) {
    // The announced state never came into force. It is copied again if it is still needed.
    if (stored.installing.index > 0) log.setInstalling(unit, { index: 0, term: 0 });
    return;
  }
  const { held, installing } = stored;
  // Entries of a flush that looks torn were applied, so it was durable.
  if (held !== null && index <= held.index && index !== installing.index) log.confirmLoss(unit);
  if (!mayBeAhead(stored, index, term)) {
    throw new EvenkeelError(
      'books_ahead',
      `books_ahead: the books of unit ${unit} end at entry ${index} of term ${term}, which the log, up to entry ` +
        `${stored.lastIndex()} of term ${stored.term(stored.lastIndex())}, does not have: the log was restored from an ` +
        `older backup, or the books from elsewhere, so votes and acknowledged entries are lost; ${REPLACE}`,
    );
  }
  if (membership === null) throw new Error(`unit ${unit}: the books don't say who replicates it`);
  log.reset(unit, { index, term, membership: decodeMembership(membership) });
  if (held !== null && isUpToDate(term, index, held.term, held.index)) log.finishRecovery(unit);
}

export function isBooksBehind(error: unknown): error is EvenkeelError {
  return error instanceof EvenkeelError && error.code === 'books_behind';
}

/** Does `startLog` for books that are of no use. The log has all that this server has promised. */
export function startLogAlone(log: Log, unit: number, cause: Error): void {
  if (log.wasEmpty) throw cause;
  if (log.unit(unit).installing.index > 0) log.setInstalling(unit, { index: 0, term: 0 });
}

/**
 * The disk has lost entries that it called synced. This shows at the first message of a leader that
 * had counted on them.
 */
export function logForgot(
  unit: number,
  leader: number,
  commit: number,
  last: number,
): EvenkeelError {
  return new EvenkeelError(
    LOG_LOST,
    `${LOG_LOST}: server ${leader} has counted on entries of unit ${unit} up to ${commit} that this one acknowledged, and its ` +
      `log ends at ${last}: the disk lost data that it had reported as synced; check the disk, ${REPLACE}`,
  );
}

export function isLogLost(error: unknown): boolean {
  return error instanceof EvenkeelError && error.code === LOG_LOST;
}

/** Damage takes entries but never the term, which is at least that of any entry ever applied. */
function mayBeAhead(stored: UnitLog, index: number, term: number): boolean {
  const { installing, recovering } = stored;
  if (installing.index === index && installing.term === term) return true;
  return recovering && term <= stored.hardState().term;
}
