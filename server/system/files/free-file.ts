import { close, fstat, ftruncate } from 'node:fs';
import { promisify } from 'node:util';

/** A disk that discards what is freed does nothing else meanwhile, some 40 ms for a whole segment. */
const STEP_BYTES = 2 << 20;

/**
 * Closes a file that has lost its name, and gives its room back in steps between which the log can
 * sync. The folder must have been synced since, or a crash could bring the name back with a file
 * that is cut short. A file that somebody has given another name stays whole.
 */
export async function freeFile(fd: number): Promise<void> {
  try {
    const { size, nlink } = await promisify(fstat)(fd);
    for (let left = size - STEP_BYTES; nlink === 0 && left > 0; left -= STEP_BYTES) {
      await promisify(ftruncate)(fd, left);
    }
  } catch {
    // Closing frees the rest at once.
  }
  await promisify(close)(fd);
}
