/**
 * A lock file in the data folder. By holding it, `promote --when-alone` stops the server that it is
 * about to promote, and keeps a supervisor from restarting it. A lock needs no process id or
 * privilege, works between containers, and is released when its holder dies.
 */
import { closeSync, existsSync, fchownSync, openSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { EvenkeelError } from '../core/error.ts';
import { lockFolder } from '../system/files/data-folder.ts';

const STOP_LOCK_FILE = 'promote-lock';
/**
 * How long `requestStop` waits for the lock, which a server takes briefly whenever it polls for a
 * stop request.
 */
const LOCK_WAIT_MS_MAX = 2_000;

/**
 * Asks the server of `dataDir` to stop and stay down, and returns a function that withdraws the
 * request. Throws `data_folder_locked` if there is a request already.
 */
export function requestStop(dataDir: string): () => void {
  const file = join(dataDir, STOP_LOCK_FILE);
  if (!existsSync(file)) {
    // The server must be able to open the file even if root created it.
    const [fd, { uid, gid }] = [openSync(file, 'a', 0o600), statSync(dataDir)];
    if (process.getuid?.() === 0) fchownSync(fd, uid, gid);
    closeSync(fd);
  }
  return lockFolder(dataDir, STOP_LOCK_FILE, LOCK_WAIT_MS_MAX);
}

/**
 * Throws `promotion_under_way` while `promote --when-alone` holds the lock that asks this folder's
 * server to stay down.
 */
export function assertNoStopRequest(dataDir: string): void {
  if (!existsSync(join(dataDir, STOP_LOCK_FILE))) return;
  try {
    lockFolder(dataDir, STOP_LOCK_FILE)();
  } catch (cause) {
    if ((cause as EvenkeelError).code !== 'data_folder_locked') return;
    const text = `promotion_under_way: 'evenkeel promote --when-alone' is working on ${dataDir}; start the server again when it has finished`;
    throw new EvenkeelError('promotion_under_way', text, { cause });
  }
}
