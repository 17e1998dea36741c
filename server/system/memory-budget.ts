import { totalmem } from 'node:os';
import { getEnvironmentData, setEnvironmentData } from 'node:worker_threads';

const GIB = 2 ** 30;
/** The least memory, in bytes, in which a server with the smallest caches survives a full load. */
export const MEMORY_BYTES_MIN = 1.5 * GIB;
/** From this memory on, in bytes, all caches have their full size. */
const FULL_CACHES_BYTES = 3 * GIB;
/** Size of the caches at `MEMORY_BYTES_MIN`, as a fraction of their full size. */
const CACHE_SHARE_MIN = 1 / 8;
const BUDGET_KEY = 'evenkeel.memoryBytes';

/**
 * Returns the cgroup's memory limit in bytes, or else the machine's memory. An unlimited cgroup reports 0,
 * or more than the machine has.
 */
export function availableMemory(): number {
  return Math.min(totalmem(), process.constrainedMemory() || Infinity);
}

/** Sets the server's memory budget, in bytes, for this thread and all threads that it starts later. */
export function setMemoryBudget(bytes: number): void {
  setEnvironmentData(BUDGET_KEY, bytes);
}

/** Returns the size of a cache or of an allocator's reserve, in the unit of `fullSize`, for a server with this memory budget. */
export function scaledCacheSize(
  fullSize: number,
  memoryBytes = (getEnvironmentData(BUDGET_KEY) as number | undefined) ?? Infinity,
): number {
  const share = (memoryBytes - MEMORY_BYTES_MIN) / (FULL_CACHES_BYTES - MEMORY_BYTES_MIN);
  return Math.ceil(fullSize * Math.min(1, Math.max(CACHE_SHARE_MIN, share)));
}
