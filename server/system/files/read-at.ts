import { readSync } from 'node:fs';

/**
 * Reads `length` bytes at `offset`, or fewer at the end of the file. The buffer is not from Node's
 * shared pool, because callers keep slices of it for long.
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
