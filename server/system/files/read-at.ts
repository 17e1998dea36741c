import { readSync } from 'node:fs';

/**
 * Gives fewer bytes only at the end of the file. Callers keep parts of them for long, so they are
 * not in Node's shared pool.
 */
export function readAt(fd: number, offset: number, length: number): Buffer {
  const bytes = Buffer.allocUnsafeSlow(length);
  let got = 0;
  while (got < length) {
    const count = readSync(fd, bytes, got, length - got, offset + got);
    if (count === 0) break;
    got += count;
  }
  return bytes.subarray(0, got);
}
