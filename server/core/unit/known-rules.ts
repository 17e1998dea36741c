import type { BooksImage } from '../../../ledger/write-batch.ts';
import type { UnitLog } from '../log/unit-log.ts';
import { newestRules, releaseTooOld } from '../release.ts';

/**
 * Throws `release_too_old` if a unit's SQLite database or Raft log uses a newer version of the
 * state machine's rules than `supported`, the newest that this release can apply. Call it before
 * anything is written.
 */
export function assertKnownRules(supported: number, books: BooksImage, log: UnitLog): void {
  let newest = books.ruleVersion;
  const first = Math.max(books.index + 1, log.firstIndex());
  for (let index = log.lastIndex(); index >= first; index -= 1) {
    const found = newestRules(log.entries(index, index + 1, 0));
    if (found === null) continue;
    newest = found;
    break;
  }
  if (newest > supported) throw releaseTooOld(books.unit, newest, supported);
}
