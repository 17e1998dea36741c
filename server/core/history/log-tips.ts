import { crc32 } from 'node:zlib';
import { type Append, EntryKind, type LogPosition } from '../../../consensus/types.ts';
import type { UnitLog } from '../log/log.ts';
import type { RaftGroup } from '../replication/group.ts';
import type { LedgerUnit } from '../unit/unit.ts';

/** A local replica of a Raft group. `unit` is undefined for the registry, which has no books. */
export interface ComparedReplica {
  readonly group: RaftGroup;
  readonly log: UnitLog;
  readonly unit: LedgerUnit | undefined;
}

/** A log position, with a checksum that tells apart two histories that reach the same position. */
export interface ChecksummedPosition extends LogPosition {
  /** CRC-32 of the last command up to this position. Null if the log no longer has that entry. */
  readonly checksum: number | null;
}

/** The newest state of one replica, for a peer to look for in its own history. */
export interface LogTip {
  readonly unit: number;
  /** The replica's current Raft term. All that it knows to be committed was committed by then. */
  readonly term: number;
  readonly hearsLeader: boolean;
  /** The last entry that the replica knows to be committed. */
  readonly commit: ChecksummedPosition;
  /** The last entry of its log. */
  readonly end: ChecksummedPosition;
  /** Booking time of its newest transfer, in ns and in decimal. '0' if there is none. */
  readonly lastRowNs: string;
}

export function tipOf({ group, log, unit }: ComparedReplica): LogTip {
  return {
    unit: group.unit,
    term: group.raft.term,
    hearsLeader: group.raft.hearsLeader,
    commit: checksummedAt(log, group.loggedCommit),
    end: checksummedAt(log, log.lastIndex()),
    lastRowNs: `${unit?.machine.lastRowTimestamp ?? 0}`,
  };
}

/**
 * Whether the peer has committed, or would commit, something that is not part of this replica's
 * history. Raft rules that out, unless a voter has forgotten a vote or acknowledged entries.
 */
export function contradictsCommit(replica: ComparedReplica, tip: LogTip): boolean {
  if (breaksLogMatching(replica.log, tip.end)) return true;
  return differsAt(replica, tip, tip.commit) ?? lacksLastRow(replica, tip);
}

/**
 * Whether an append of a current leader has another term at an index that this replica knows to be
 * committed. Leader Completeness rules that out, unless a voter was rolled back.
 */
export function overwritesCommit(group: RaftGroup, log: UnitLog, append: Append): boolean {
  const { prevIndex, prevTerm, entries } = append;
  if (prevIndex > group.loggedCommit || append.term < group.raft.term) return false;
  // Terms only grow along a log, and equal terms at one index imply equal logs up to there.
  const index = Math.min(group.loggedCommit, prevIndex + entries.length);
  const term = entries[index - prevIndex - 1]?.term ?? prevTerm;
  const oldest = log.firstIndex() - 1;
  if (index === 0 || group.isInstalling) return false;
  // A compacted entry can't have a later term than the oldest one that is kept.
  return index >= oldest ? term !== log.term(index) : term > log.term(oldest);
}

/**
 * Whether the log has the peer's index and term with other content. Raft would take the two logs
 * for equal up to there, and so commit different entries on them.
 */
function breaksLogMatching(log: UnitLog, { index, term, checksum }: ChecksummedPosition): boolean {
  if (index > log.lastIndex() || checksum === null) return false;
  const own = checksummedAt(log, index);
  return own.term === term && own.checksum !== null && own.checksum !== checksum;
}

/**
 * Whether this replica's history has no place for the peer's last entry, committed or not, or has
 * gone on too far to tell. Both are normal, unless a voter was rolled back: the entry may then have
 * been committed without the peer learning of it.
 */
export function contradictsTail(replica: ComparedReplica, tip: LogTip): boolean {
  const { group, log } = replica;
  const isCompactedPastTip = group.raft.hearsLeader && tip.end.index < log.firstIndex() - 1;
  return differsAt(replica, tip, tip.end) ?? isCompactedPastTip;
}

/**
 * Compares the peer's entry at `position` with the local log. Returns true if the committed history
 * has another entry there or must end before it, false if it may have this one, and null if the
 * log is compacted too far to tell.
 */
function differsAt(
  { group, log }: ComparedReplica,
  tip: LogTip,
  position: ChecksummedPosition,
): boolean | null {
  const { role, term } = group.raft;
  // A leader has all that was committed up to its term (Raft's Leader Completeness), and so has a
  // follower with an entry of a later term.
  const isComplete = (role === 'leader' && term >= tip.term) || log.end.term > tip.term;
  if (position.index === 0 || (position.index > group.loggedCommit && !isComplete)) return false;
  if (position.index > log.lastIndex()) return true;
  if (position.index < log.firstIndex() - 1) return null;
  const own = checksummedAt(log, position.index);
  if (own.term !== position.term) return true;
  if (own.checksum === null) return null;
  return position.checksum !== null && own.checksum !== position.checksum;
}

/** Whether the books lack the peer's newest transfer, although they are past it and keep it. */
function lacksLastRow({ group, unit }: ComparedReplica, { commit, lastRowNs }: LogTip): boolean {
  if (unit === undefined || group.isHalted || group.isInstalling) return false;
  const timestamp = BigInt(lastRowNs);
  if (unit.books.index() < commit.index || timestamp <= (unit.machine.horizon?.row ?? 0n))
    return false;
  try {
    return unit.books.rowsAt(new Uint32Array(BigUint64Array.of(timestamp).buffer))[0] === null;
  } catch {
    return false; // Unreadable books prove nothing, and are found out elsewhere.
  }
}

function checksummedAt(log: UnitLog, index: number): ChecksummedPosition {
  if (index < log.firstIndex() - 1) return { index: 0, term: 0, checksum: null };
  return { index, term: log.term(index), checksum: checksumOfLastCommand(log, index) };
}

/**
 * Returns the CRC-32 of the last command up to `index`, or null if the log has none or can't read
 * it. A leader's first entry is empty, and so is the same in any history.
 */
function checksumOfLastCommand(log: UnitLog, index: number): number | null {
  try {
    for (let at = index; at >= log.firstIndex(); at -= 1) {
      const { kind, payload } = log.entries(at, at + 1, 0)[0]!;
      if (kind === EntryKind.command) return crc32(payload);
    }
  } catch {
    // A bad block must not end a handshake. The log is checked when Raft reads it.
  }
  return null;
}
