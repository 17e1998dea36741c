import type { HardState, LogPosition, SnapshotMeta } from '../../../consensus/types.ts';
import type { UnitLog } from './unit-log.ts';

/**
 * Builds the error for a failed check. The log's writer and reader make the same checks, so a
 * record that fails one when it is read back is corrupt.
 */
type MakeError = (what: string) => Error;

/**
 * Throws unless an entry may be appended at `index`: without a gap, after the commit index, and
 * with a term that doesn't decrease.
 */
export function checkEntry(unit: UnitLog, term: number, index: number, error: MakeError): void {
  const fail = (what: string) => error(`unit ${unit.id}: entry ${index} of term ${term} ${what}`);
  const { commit } = unit.hardState();
  if (!Number.isSafeInteger(term) || !Number.isSafeInteger(index))
    throw fail('is not a valid entry');
  if (index > unit.lastIndex() + 1) throw fail(`leaves a gap after ${unit.lastIndex()}`);
  if (index <= commit) throw fail(`would drop entries that are committed up to ${commit}`);
  const before = unit.term(index - 1);
  if (term < before) throw fail(`follows one of term ${before}`);
}

/**
 * Throws unless `hard` may follow the unit's current hard state: it commits only existing entries,
 * term and commit index never decrease, and a vote never changes within its term.
 */
export function checkHardState(unit: UnitLog, hard: HardState, error: MakeError): void {
  const { term, vote, commit } = hard;
  const before = unit.hardState();
  const fail = (what: string) => error(`unit ${unit.id}: hard state of term ${term} ${what}`);
  if (commit > unit.lastIndex()) throw fail(`commits ${commit} of ${unit.lastIndex()} entries`);
  if (commit < before.commit) throw fail(`commits ${commit} after ${before.commit}`);
  if (term < before.term) throw fail(`follows term ${before.term}`);
  if (term === before.term && before.vote !== 0 && vote !== before.vote) {
    throw fail(`votes for ${vote} after ${before.vote}`);
  }
}

/** Throws unless the unit's log has the entry at `meta`, up to which it is to be compacted. */
export function checkCompacted(unit: UnitLog, meta: SnapshotMeta, error: MakeError): void {
  const { index, term } = meta;
  const fail = (what: string) => error(`unit ${unit.id}: compaction to ${index} ${what}`);
  if (index < unit.firstIndex()) throw fail(`after ${unit.firstIndex() - 1}`);
  if (index > unit.lastIndex()) throw fail(`of ${unit.lastIndex()} entries`);
  const held = unit.term(index);
  if (term !== held) throw fail(`of term ${term} meets an entry of term ${held}`);
}

/**
 * Throws unless the Raft snapshot that is about to be installed, at the log position `snapshot`, is
 * newer than the commit index. Index 0, which cancels a pending installation, always passes.
 */
export function checkInstalling(unit: UnitLog, snapshot: LogPosition, error: MakeError): void {
  const { index, term } = snapshot;
  const { commit } = unit.hardState();
  const fits = Number.isSafeInteger(term) && Number.isSafeInteger(index) && index > commit;
  if (index === 0 || fits) return;
  throw error(`unit ${unit.id}: books of ${index} of term ${term} replace those of ${commit}`);
}

/**
 * Throws if resetting the log to a snapshot would go behind the commit index, and so replace a
 * newer state by an older one (openraft#531).
 */
export function checkReset(unit: UnitLog, meta: SnapshotMeta, error: MakeError): void {
  const { index, term } = meta;
  const fail = (what: string) =>
    error(`unit ${unit.id}: reset to ${index} of term ${term} ${what}`);
  if (!Number.isSafeInteger(term) || !Number.isSafeInteger(index))
    throw fail('is not a valid mark');
  const { commit } = unit.hardState();
  if (index < commit) throw fail(`would drop entries that are committed up to ${commit}`);
}
