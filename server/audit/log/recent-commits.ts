import { type BookedAfter, mergeRecords } from '../../../ledger/audit/merge.ts';
import type { AuditBatch, AuditCursor, AuditSource } from '../../../ledger/audit/source.ts';
import { AUDIT_RECORD_WORDS } from '../../../ledger/audit-layout.ts';
import {
  EVENT_ROW_WORDS,
  EventRowWord,
  REQUESTED_ROW_WORDS,
  RequestedRowWord,
  TRANSFER_ROW_WORDS,
  TransferRowWord,
} from '../../../ledger/layout.ts';
import { readU64 } from '../../../ledger/words.ts';
import type { Commit } from '../../books/storage/commit-feed.ts';

/** A thread has one batch in hand at a time, so all units write theirs into the same memory. */
let room = new Uint32Array(0);

/**
 * Holds commits of one unit until its audit log has taken them in, which saves reading them back.
 * Any may be missing or late, so the books alone say which record comes next.
 */
export class RecentCommits {
  readonly #commits: Commit[] = [];
  readonly #release: (commit: Commit) => void;

  constructor(release: (commit: Commit) => void) {
    this.#release = release;
  }

  /** Commits must come in the order in which the books got them. */
  add(commit: Commit): void {
    this.#commits.push(commit);
  }

  /**
   * Gives what the books would, but only up to the end of a commit, or null if the next record is
   * not here. Drops the commits before the cursor. A batch is good until the next read of any unit.
   */
  read(books: AuditSource, after: AuditCursor, limit: number): AuditBatch | null {
    while (this.#commits.length > 0 && sizeOf(restOf(this.#commits[0]!, after)) === 0) {
      this.#release(this.#commits.shift()!);
    }
    const [commit] = this.#commits;
    if (commit === undefined) return null;
    if (!hasBegun(commit, after) && !hasBegun(commit, books.read(after, 1).cursor)) return null;
    const words = limit * AUDIT_RECORD_WORDS;
    if (room.length < words) room = new Uint32Array(words);
    return mergeRecords(after, restOf(commit, after), limit, room);
  }

  clear(): void {
    for (const commit of this.#commits.splice(0)) this.#release(commit);
  }
}

/** A cursor that has passed a record of a commit has passed all records of earlier ones. */
function hasBegun(commit: Commit, cursor: AuditCursor): boolean {
  return sizeOf(restOf(commit, cursor)) < sizeOf(commit);
}

function sizeOf({ rows, events }: BookedAfter): number {
  return rows.length + events.length;
}

function restOf({ rows, requested, events }: Commit, { row, event }: AuditCursor): BookedAfter {
  return {
    rows: rowsAfter(rows, TRANSFER_ROW_WORDS, TransferRowWord.rowTimestamp, row),
    requested: rowsAfter(requested, REQUESTED_ROW_WORDS, RequestedRowWord.timestamp, row),
    events: rowsAfter(events, EVENT_ROW_WORDS, EventRowWord.sequence, BigInt(event)),
  };
}

/** The rows ascend by the u64 at `keyWord`. */
function rowsAfter(rows: Uint32Array, rowWords: number, keyWord: number, key: bigint): Uint32Array {
  let from = 0;
  let end = rows.length / rowWords;
  while (from < end) {
    const middle = (from + end) >>> 1;
    if (readU64(rows, middle * rowWords + keyWord) <= key) from = middle + 1;
    else end = middle;
  }
  return rows.subarray(from * rowWords);
}
