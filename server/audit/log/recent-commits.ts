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
import { partitionPoint } from '../../books/file/search.ts';
import type { FeedCommit } from '../../books/storage/commit-feed.ts';

/**
 * Scratch buffer for a batch of records, shared by all units because the thread processes one batch
 * at a time.
 */
let buffer = new Uint32Array(0);

/**
 * Caches the rows of one unit's recent SQLite commits until its audit log has hashed them, which
 * saves reading them back. Any commit may be missing or late, so only the database decides which
 * record comes next.
 */
export class RecentCommits {
  readonly #commits: FeedCommit[] = [];
  readonly #release: (commit: FeedCommit) => void;

  constructor(release: (commit: FeedCommit) => void) {
    this.#release = release;
  }

  /**
   * Adds a commit's rows. Commits must be added in the order in which they were written to SQLite.
   */
  add(commit: FeedCommit): void {
    this.#commits.push(commit);
  }

  /**
   * Returns the records after the cursor as the unit's database (`books`) would, but only up to the
   * end of one commit, or null if the next record is not cached. Releases the commits before the
   * cursor. The batch is valid until the next read of any unit.
   */
  read(books: AuditSource, after: AuditCursor, limit: number): AuditBatch | null {
    while (this.#commits.length > 0 && sizeOf(restOf(this.#commits[0]!, after)) === 0) {
      this.#release(this.#commits.shift()!);
    }
    const [commit] = this.#commits;
    if (commit === undefined) return null;
    if (!hasBegun(commit, after) && !hasBegun(commit, books.read(after, 1).cursor)) return null;
    const words = limit * AUDIT_RECORD_WORDS;
    if (buffer.length < words) buffer = new Uint32Array(words);
    return mergeRecords(after, restOf(commit, after), limit, buffer);
  }

  clear(): void {
    for (const commit of this.#commits.splice(0)) this.#release(commit);
  }
}

/**
 * Whether the cursor has passed a record of the commit, and hence all records of earlier commits.
 */
function hasBegun(commit: FeedCommit, cursor: AuditCursor): boolean {
  return sizeOf(restOf(commit, cursor)) < sizeOf(commit);
}

function sizeOf({ rows, events }: BookedAfter): number {
  return rows.length + events.length;
}

function restOf({ rows, requested, events }: FeedCommit, { row, event }: AuditCursor): BookedAfter {
  return {
    rows: rowsAfter(rows, TRANSFER_ROW_WORDS, TransferRowWord.rowTimestamp, row),
    requested: rowsAfter(requested, REQUESTED_ROW_WORDS, RequestedRowWord.timestamp, row),
    events: rowsAfter(events, EVENT_ROW_WORDS, EventRowWord.sequence, BigInt(event)),
  };
}

/**
 * Returns the rows whose u64 at offset `keyWord` is greater than `key`. The rows must ascend by it.
 */
function rowsAfter(rows: Uint32Array, rowWords: number, keyWord: number, key: bigint): Uint32Array {
  const isBefore = (row: number) => readU64(rows, row * rowWords + keyWord) <= key;
  return rows.subarray(partitionPoint(rows.length / rowWords, isBefore) * rowWords);
}
