import { close, fstat, ftruncate } from 'node:fs';
import { promisify } from 'node:util';

/**
 * Bytes freed per truncation. A disk that discards freed blocks (TRIM) does nothing else meanwhile,
 * about 40 ms for a whole log segment.
 */
const STEP_BYTES = 2 << 20;

/**
 * Closes an unlinked file, truncating it in steps so that the write-ahead log can sync in between.
 * The folder must have been synced since the unlink, or a crash could bring back a truncated file.
 * A file that still has a hard link is left whole.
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
