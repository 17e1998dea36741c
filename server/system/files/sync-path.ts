import { close, closeSync, fsync, fsyncSync, open, openSync } from 'node:fs';
import { promisify } from 'node:util';

/** Calls fsync on a file, or on a folder to make its directory entries durable. */
export function syncPath(path: string): void {
  const fd = openSync(path, 'r');
  try {
    fsyncSync(fd);
  } finally {
    closeSync(fd);
  }
}

/** Calls fsync on a file or folder without blocking the calling thread. */
export async function syncPathInBackground(path: string): Promise<void> {
  const fd = await promisify(open)(path, 'r');
  try {
    await promisify(fsync)(fd);
  } finally {
    await promisify(close)(fd);
  }
}
