import { randomInt } from 'node:crypto';
import { existsSync, realpathSync } from 'node:fs';
import type { Database } from 'better-sqlite3';
import { syncPath } from '../../system/files/sync-path.ts';
import { BooksDamage } from './checksums/damage.ts';
import { PAGE_BYTES } from './connection.ts';

/** A longer WAL would save few writes, and make reads and restarts slower. */
export const CHECKPOINT_BYTES_MAX = 12 << 20;
export const CHECKPOINT_BYTES_MIN = CHECKPOINT_BYTES_MAX / 4;
/**
 * The kernel would write out the WALs of all units at once, when their pages are old or anybody
 * syncs the file system, and the log's syncs would wait behind tens of megabytes.
 */
export const UNSYNCED_BYTES_MAX = 512 << 10;

/** The server's own reads end within this time. The commits of all units wait meanwhile. */
const READERS_WAIT_MS = 20;

/** `log` counts the pages in the WAL, and `checkpointed` those that are in the file already. */
interface WalState {
  readonly busy: number;
  readonly log: number;
  readonly checkpointed: number;
}

/** Brings the commits of one writer to the disk in small portions, and from there into the file. */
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
   * Call this between two commits. Throws if the file can't be written or synced, and the process
   * must then stop.
   */
  run(): void {
    let state = this.#checkpoint('NOOP');
    if ((state.log - state.checkpointed) * PAGE_BYTES >= this.#checkpointBytes) {
      state = this.#checkpoint('PASSIVE');
      this.#checkpointBytes = drawCheckpointBytes();
    }
    // A reader may have held the checkpoint back. After a whole one the WAL begins anew.
    const { log, checkpointed } = state;
    if (checkpointed === log || log < this.#syncedPages) this.#syncedPages = 0;
    if ((log - Math.max(checkpointed, this.#syncedPages)) * PAGE_BYTES < UNSYNCED_BYTES_MAX) return;
    this.#sync();
    this.#syncedPages = log;
  }

  /** Throws as `run` does, and gives false if a reader still needs the WAL. */
  empty(): boolean {
    this.#database.pragma(`busy_timeout = ${READERS_WAIT_MS}`);
    const { busy } = this.#checkpoint('TRUNCATE');
    this.#database.pragma('busy_timeout = 0');
    if (busy !== 0) return false;
    this.#syncedPages = 0;
    this.#sync();
    return true;
  }

  /** SQLite deletes the WAL when any connection opens a file that is cut off to nothing. */
  #sync(): void {
    if (!existsSync(this.#wal))
      throw new BooksDamage(this.#database.name, 'file', 'its WAL is gone');
    syncPath(this.#wal);
  }

  #checkpoint(mode: 'NOOP' | 'PASSIVE' | 'TRUNCATE'): WalState {
    const [state] = this.#database.pragma(`wal_checkpoint(${mode})`) as WalState[];
    if (state === undefined) throw new Error(`${this.#database.name}: no answer about its WAL`);
    return state;
  }
}

/**
 * The log's syncs wait behind a checkpoint. Replicas get the same rows, so with one length for all
 * every server would be slow at once.
 */
function drawCheckpointBytes(): number {
  return randomInt(CHECKPOINT_BYTES_MIN, CHECKPOINT_BYTES_MAX);
}
