import { randomInt } from 'node:crypto';
import { realpathSync } from 'node:fs';
import type { Database } from 'better-sqlite3';
import { syncPath } from '../../files/whole-file.ts';
import { PAGE_BYTES } from './connection.ts';

/** A longer WAL would save few writes, and make reads and restarts slower. */
export const CHECKPOINT_BYTES_MAX = 12 << 20;
export const CHECKPOINT_BYTES_MIN = CHECKPOINT_BYTES_MAX / 4;
/**
 * The kernel would write out the WALs of all units at once, when their pages are old or anybody
 * syncs the file system, and the log's syncs would wait behind tens of megabytes.
 */
export const UNSYNCED_BYTES_MAX = 512 << 10;

/** `log` counts the pages in the WAL, and `checkpointed` those that are in the file already. */
interface WalState {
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
    const database = this.#database;
    const [state] = database.pragma('wal_checkpoint(NOOP)') as WalState[];
    if (state === undefined) throw new Error(`${database.name}: no answer about its WAL`);
    const { log, checkpointed } = state;
    if ((log - checkpointed) * PAGE_BYTES >= this.#checkpointBytes) {
      database.pragma('wal_checkpoint(PASSIVE)');
      this.#checkpointBytes = drawCheckpointBytes();
      this.#syncedPages = 0;
    } else if (
      (log - Math.max(checkpointed, this.#syncedPages)) * PAGE_BYTES >=
      UNSYNCED_BYTES_MAX
    ) {
      syncPath(this.#wal);
      this.#syncedPages = log;
    }
  }
}

/**
 * The log's syncs wait behind a checkpoint. Replicas get the same rows, so with one length for all
 * every server would be slow at once.
 */
function drawCheckpointBytes(): number {
  return randomInt(CHECKPOINT_BYTES_MIN, CHECKPOINT_BYTES_MAX);
}
