import { existsSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import Sqlite from 'better-sqlite3';
import type { LogLine } from '../../core/log-line.ts';
import { isLocked } from './connection.ts';
import { takeInWal } from './leftover-wal.ts';

const POLL_MS = 100;
const POLLS_A_WORD = 100;

/**
 * Waits until no other program's lock keeps a server from opening these books. Gives the files
 * whose WAL is in the file now, which can be opened without a lock. Any other fault in the other
 * files shows when they are opened.
 */
export async function waitForLocks(
  files: readonly string[],
  log: LogLine,
): Promise<ReadonlySet<string>> {
  const takenIn = new Set<string>();
  const isHeldUp = (file: string) => {
    try {
      if (!existsSync(file)) return false;
      prepareToOpen(file);
      takenIn.add(file);
      return false;
    } catch (error) {
      return isLocked(error);
    }
  };
  for (const file of files) {
    for (let polls = 0; isHeldUp(file); polls += 1) {
      if (polls % POLLS_A_WORD === 0) log('warn', lockedText(file));
      await sleep(POLL_MS);
    }
  }
  return takenIn;
}

export function lockedText(file: string): string {
  return `another program has locked ${file}: this server starts once that ends its transaction`;
}

/** Takes the WAL in, and throws unless the file can be read. */
export function prepareToOpen(file: string): void {
  takeInWal(file);
  // A connection that can only read would leave files of SQLite behind, and a server that is refused
  // must change nothing.
  const database = new Sqlite(file, { timeout: 0 });
  try {
    database.prepare('SELECT count(*) FROM sqlite_schema').get();
  } finally {
    database.close();
  }
}
