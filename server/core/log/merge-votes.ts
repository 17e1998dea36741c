import { isUpToDate } from '../../../consensus/log.ts';
import type { HardState, LogPosition } from '../../../consensus/types.ts';
import type { LogContents } from './contents.ts';
import { corruptLog, LogError } from './error.ts';
import { segmentName } from './format.ts';
import type { UnitEnd } from './mark.ts';
import type { RecoveredLog } from './recovery.ts';
import type { UnitLog } from './unit-log.ts';
import { type UnitVote, VOTES_FILE } from './votes.ts';

export interface MergedVotes {
  /**
   * The corruption found in the log or votes file, or null. If there is any, units that may be
   * missing entries have been marked `recovering`.
   */
  readonly lost: LogError | null;
  /** The units for which the votes file has a newer term or vote than the log. */
  readonly newerInFile: readonly { readonly unit: UnitLog; readonly hardState: HardState }[];
}

/**
 * Raft terms and votes are stored twice, in the log and in the votes file, and a crash may leave
 * the newest in only one. This merges the log's with those `found` in the file, at startup. After
 * corruption, it also marks the replicas that may have lost entries.
 */
export function mergeVotes(
  contents: LogContents,
  found: readonly UnitVote[] | null,
  { corruption, newestSegment, ends }: Pick<RecoveredLog, 'corruption' | 'newestSegment' | 'ends'>,
): MergedVotes {
  if (found === null && corruption !== null) {
    throw new LogError(
      'log_rotten',
      `${corruption.message}; and all copies in the file '${VOTES_FILE}' are damaged, so this server's votes are unknown: remove it from the cluster, and add it again with an empty folder`,
    );
  }
  const lost = corruption ?? lossOf(found, newestSegment > 0);
  const newerInFile: { unit: UnitLog; hardState: HardState }[] = [];
  for (const { unit: id, term, vote, recovering, held, copy } of found ?? []) {
    const unit = contents.unit(id);
    unit.recovering = recovering;
    unit.held = held;
    unit.copy = copy;
    const log = unit.hardState();
    const hardState = newer(log, { term, vote });
    if (hardState !== log) newerInFile.push({ unit, hardState });
  }
  if (lost !== null) {
    for (const { unit, hardState } of newerInFile) unit.setHardState(hardState);
    // If the votes file is unreadable, it is unknown which units were already recovering.
    for (const unit of contents.units()) markRecovering(unit, found === null ? null : ends);
  }
  return { lost, newerInFile };
}

/**
 * After log corruption, marks a replica as `recovering` if it may have lost entries, and stores its
 * former last log position in `unit.held`.
 * `ends` has the last log positions that each of the last two flushes recorded. The replica has
 * lost nothing if its log still ends at both. One is not enough, because a log may be truncated and
 * regrow to the same index.
 * The stored position is never too low, because a flush syncs these positions with its records
 * before any is acknowledged. Only two independent faults of one disk could defeat that:
 * corruption, plus the silent loss of the newest positions.
 */
function markRecovering(unit: UnitLog, ends: RecoveredLog['ends']): void {
  const reached = ends?.map((marked) => marked.find((end) => end.unit === unit.id) ?? null) ?? [];
  const { end } = unit;
  const isThere = (at: UnitEnd | null) => at?.term === end.term && at.index === end.index;
  if (!unit.recovering && reached.length > 0 && reached.every(isThere)) return;
  const known =
    unit.recovering || (unit.mayLack && reached.length > 0) ? [...reached, unit.held] : reached;
  unit.held = known.length === 0 || known.includes(null) ? null : known.reduce(further);
  unit.recovering = true;
}

/**
 * Handles a last flush that is unreadable at startup. It may have been torn by a crash, or
 * acknowledged and then corrupted, and the two look the same. So each replica that had entries in
 * it records that it may have lost acknowledged entries, up to its log position in `ends`.
 */
export function markUnconfirmed(contents: LogContents, ends: readonly UnitEnd[]): void {
  for (const marked of ends) {
    const unit = contents.unit(marked.unit);
    const { term, index } = unit.end;
    if (unit.recovering || (term === marked.term && index === marked.index)) continue;
    unit.held = further(unit.held ?? marked, marked);
  }
}

/**
 * Remembers how far the unit's log went, and marks it as missing acknowledged entries, so that it
 * won't vote for a candidate without them. Call it before its entries are deleted.
 */
export function rememberEnd(unit: UnitLog): void {
  if (!unit.recovering) unit.held = further(unit.held ?? unit.end, unit.end);
  else if (unit.held !== null) unit.held = further(unit.held, unit.end);
  unit.recovering = true;
}

function further(a: LogPosition | null, b: LogPosition | null): LogPosition {
  const { term, index } = isUpToDate(a!.term, a!.index, b!.term, b!.index) ? a! : b!;
  return { term, index };
}

function lossOf(found: readonly UnitVote[] | null, hasSegments: boolean): LogError | null {
  // The votes file is durable before the first segment, so it must exist if a segment does.
  if (found === null)
    return hasSegments ? corruptLog(VOTES_FILE, 0, 'all copies are damaged') : null;
  const isLost = !hasSegments && found.length > 0;
  return isLost ? corruptLog(segmentName(1), 0, 'all segments are missing') : null;
}

function newer(log: HardState, votes: { term: number; vote: number }): HardState {
  const { commit } = log;
  if (log.term > votes.term) return log;
  if (votes.term > log.term) return { ...votes, commit };
  if (votes.vote === 0 || votes.vote === log.vote) return log;
  if (log.vote === 0) return { ...votes, commit };
  throw new LogError(
    'log_rotten',
    `term ${log.term} has a vote for ${log.vote} in the log and for ${votes.vote} in the file '${VOTES_FILE}': take this server out of the cluster, and add it again with an empty folder`,
  );
}

export function votesOf(contents: LogContents): UnitVote[] {
  return contents.units().map((unit) => {
    const { term, vote } = unit.hardState();
    const { recovering, held, copy } = unit;
    return { unit: unit.id, term, vote, recovering, held, copy };
  });
}
