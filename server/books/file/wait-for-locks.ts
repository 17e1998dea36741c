import { existsSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import type { LogLine } from '../../core/log-line.ts';
import { isLocked } from './connection.ts';
import { openToTouch, recoverWal } from './leftover-wal.ts';

const POLL_MS = 100;
const POLLS_PER_WARNING = 100;

/**
 * At startup, waits until no other program's lock keeps the server from opening these SQLite files.
 * Returns the files whose WAL it has recovered, which can then be opened without taking a lock.
 * Other errors are ignored here, and surface when the file is opened.
 */
export async function waitForLocks(
  files: readonly string[],
  log: LogLine,
): Promise<ReadonlySet<string>> {
  const recovered = new Set<string>();
  const isHeldUp = (file: string) => {
    try {
      if (!existsSync(file)) return false;
      prepareToOpen(file);
      recovered.add(file);
      return false;
    } catch (error) {
      return isLocked(error);
    }
  };
  for (const file of files) {
    for (let polls = 0; isHeldUp(file); polls += 1) {
      if (polls % POLLS_PER_WARNING === 0) log('warn', lockedText(file));
      await sleep(POLL_MS);
    }
  }
  return recovered;
}

export function lockedText(file: string): string {
  return `another program has locked ${file}: this server starts once that program ends its transaction`;
}

/** Recovers the WAL that a previous process left, and throws unless the file can be read. */
export function prepareToOpen(file: string): void {
  recoverWal(file);
  // Open for writing: a read-only connection would leave WAL files behind, and a server that fails
  // to start must change nothing.
  openToTouch(file).close();
}
