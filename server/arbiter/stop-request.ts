/**
 * `promote --when-alone` stops the far server, and keeps its supervisor from starting it again, by
 * holding a second lock in the data folder. That needs no process id and no privilege, works between
 * containers, and ends with the process that holds it.
 */
import { closeSync, existsSync, fchownSync, openSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { EvenkeelError } from '../core/error.ts';
import { lock } from '../system/files/data-folder.ts';

const STOP_LOCK_FILE = 'promote-lock';
/** A server looks for a request by taking the lock for a moment, so a request waits this long for it. */
const LOCK_WAIT_MS_MAX = 2_000;

/** Gives a function that ends the request. Throws `data_folder_locked` if there is one already. */
export function requestStop(dataDir: string): () => void {
  const file = join(dataDir, STOP_LOCK_FILE);
  if (!existsSync(file)) {
    // The server must be able to open a file that root has made.
    const [fd, { uid, gid }] = [openSync(file, 'a', 0o600), statSync(dataDir)];
    if (process.getuid?.() === 0) fchownSync(fd, uid, gid);
    closeSync(fd);
  }
  return lock(dataDir, STOP_LOCK_FILE, LOCK_WAIT_MS_MAX);
}

/** Throws `promotion_under_way` while the folder's server is asked not to run. */
export function assertNoStopRequest(dataDir: string): void {
  if (!existsSync(join(dataDir, STOP_LOCK_FILE))) return;
  try {
    lock(dataDir, STOP_LOCK_FILE)();
  } catch (cause) {
    if ((cause as EvenkeelError).code !== 'data_folder_locked') return;
    const text = `promotion_under_way: 'evenkeel promote --when-alone' is working on ${dataDir}; start the server again when it has finished`;
    throw new EvenkeelError('promotion_under_way', text, { cause });
  }
}
