import { closeSync, fdatasync, mkdtempSync, openSync, rmSync, write, writeSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { median, quantile } from '../../sim/report/quantile.ts';

export interface DiskTimes {
  /** Distribution of the time for a 4 KiB write, as 41 evenly spaced quantiles. */
  readonly writeUs: readonly number[];
  /** Extra time that a write takes for each further KiB. */
  readonly writeKibUs: number;
  readonly syncUs: readonly number[];
}

const ROUNDS = 1_500;
const SMALL_BYTES = 4 << 10;
const LARGE_BYTES = 512 << 10;
const LARGE_ROUNDS = 60;
const FILE_BYTES = 32 << 20;
/**
 * The quantiles to report, 2.5 % apart. The last is 99.5 %, because on a shared machine the very
 * longest times are caused by other users.
 */
const QUANTILES = Array.from({ length: 41 }, (_, i) => Math.min(0.995, i / 40));

const writeAt = promisify(write);
const sync = promisify(fdatasync);

/**
 * Measures write and fdatasync times on the disk of `folder`, in a preallocated 32 MiB file. Each
 * call includes a trip through Node's thread pool, which a server's flush thread partly avoids.
 */
export async function measureDisk(folder: string): Promise<DiskTimes> {
  const own = mkdtempSync(join(folder, 'evenkeel-disk-'));
  const fd = openSync(join(own, 'log'), 'w');
  try {
    for (let at = 0; at < FILE_BYTES; at += 1 << 20)
      writeSync(fd, Buffer.alloc(1 << 20), 0, 1 << 20, at);
    await sync(fd);
    const small = await rounds(fd, SMALL_BYTES, ROUNDS);
    const large = await rounds(fd, LARGE_BYTES, LARGE_ROUNDS);
    const slowerUs = median(large.writeUs, 'above') - median(small.writeUs, 'above');
    const kib = (LARGE_BYTES - SMALL_BYTES) / 1_024;
    return {
      writeUs: quantilesOf(small.writeUs),
      writeKibUs: Math.max(0, slowerUs / kib),
      syncUs: quantilesOf(small.syncUs),
    };
  } finally {
    closeSync(fd);
    rmSync(own, { recursive: true, force: true });
  }
}

async function rounds(
  fd: number,
  bytes: number,
  count: number,
): Promise<{ writeUs: number[]; syncUs: number[] }> {
  const buffer = Buffer.alloc(bytes, 1);
  const writeUs: number[] = [];
  const syncUs: number[] = [];
  for (let i = 0, at = 0; i < count; i += 1, at = (at + bytes) % (FILE_BYTES - bytes)) {
    const startMs = performance.now();
    await writeAt(fd, buffer, 0, bytes, at - (at % SMALL_BYTES));
    const writtenMs = performance.now();
    await sync(fd);
    writeUs.push((writtenMs - startMs) * 1_000);
    syncUs.push((performance.now() - writtenMs) * 1_000);
  }
  return { writeUs: writeUs.sort((a, b) => a - b), syncUs: syncUs.sort((a, b) => a - b) };
}

function quantilesOf(ascending: readonly number[]): number[] {
  return QUANTILES.map((share) => Math.round(quantile(ascending, share, 'above')));
}
