import { randomInt } from 'node:crypto';
import { existsSync, realpathSync } from 'node:fs';
import type { Database } from 'better-sqlite3';
import { syncPath } from '../../system/files/sync-path.ts';
import { BooksCorruption } from './checksums/corruption-error.ts';
import { PAGE_BYTES } from './connection.ts';

/**
 * Upper bound of the WAL size that triggers a checkpoint. A longer WAL would save few writes, and
 * slow down reads and restarts.
 */
export const CHECKPOINT_BYTES_MAX = 12 << 20;
export const CHECKPOINT_BYTES_MIN = CHECKPOINT_BYTES_MAX / 4;
/**
 * Amount of unsynced WAL that triggers an fsync. Otherwise the kernel would write out the WALs of
 * all units at once, and the Raft log's syncs would wait behind tens of megabytes.
 */
export const UNSYNCED_BYTES_MAX = 512 << 10;

/**
 * How long truncating the WAL waits for readers. It is enough for the server's own reads, and short
 * because the commits of all units wait meanwhile.
 */
const READERS_WAIT_MS = 20;

/**
 * Result of `PRAGMA wal_checkpoint`. `log` is the number of pages in the WAL, and `checkpointed`
 * the number already copied to the database file.
 */
interface WalState {
  readonly busy: number;
  readonly log: number;
  readonly checkpointed: number;
}

/**
 * Syncs and checkpoints one writer's SQLite WAL in small portions, in place of SQLite's automatic
 * checkpoints.
 */
export class WalUpkeep {
  readonly #database: Database;
  readonly #wal: string;
  #checkpointBytes = drawCheckpointBytes();
  #syncedPages = 0;

  constructor(database: Database) {
    this.#database = database;
    this.#wal = `${realpathSync(database.name)}-wal`;
  }

  /**
   * Checkpoints or syncs the WAL if it has grown enough. Call it between commits. Throws if a write
   * or sync fails, and the process must then stop.
   */
  run(): void {
    let state = this.#checkpoint('NOOP');
    if ((state.log - state.checkpointed) * PAGE_BYTES >= this.#checkpointBytes) {
      state = this.#checkpoint('PASSIVE');
      this.#checkpointBytes = drawCheckpointBytes();
    }
    // A reader may have blocked part of the checkpoint. After a complete one, the WAL restarts from
    // its beginning.
    const { log, checkpointed } = state;
    if (checkpointed === log || log < this.#syncedPages) this.#syncedPages = 0;
    if ((log - Math.max(checkpointed, this.#syncedPages)) * PAGE_BYTES < UNSYNCED_BYTES_MAX) return;
    this.#sync();
    this.#syncedPages = log;
  }

  /**
   * Checkpoints the WAL and truncates it to 0 bytes. Returns false if a reader still needs it.
   * Throws if a write or sync fails.
   */
  empty(): boolean {
    this.#database.pragma(`busy_timeout = ${READERS_WAIT_MS}`);
    const { busy } = this.#checkpoint('TRUNCATE');
    this.#database.pragma('busy_timeout = 0');
    if (busy !== 0) return false;
    this.#syncedPages = 0;
    this.#sync();
    return true;
  }

  /**
   * Syncs the WAL. A missing WAL means corruption: SQLite deletes it when any connection opens a
   * database file that was truncated to 0 bytes.
   */
  #sync(): void {
    if (!existsSync(this.#wal))
      throw new BooksCorruption(this.#database.name, 'file', 'its WAL is gone');
    syncPath(this.#wal);
  }

  #checkpoint(mode: 'NOOP' | 'PASSIVE' | 'TRUNCATE'): WalState {
    const [state] = this.#database.pragma(`wal_checkpoint(${mode})`) as WalState[];
    if (state === undefined) throw new Error(`${this.#database.name}: no answer about its WAL`);
    return state;
  }
}

/**
 * Returns a random WAL size for the next checkpoint. A checkpoint delays the Raft log's syncs, and
 * replicas write the same rows, so with a fixed size all servers would stall at once.
 */
function drawCheckpointBytes(): number {
  return randomInt(CHECKPOINT_BYTES_MIN, CHECKPOINT_BYTES_MAX);
}
