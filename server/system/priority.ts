import { readdirSync, readFileSync } from 'node:fs';
import { setPriority } from 'node:os';

// Lowers the priority of background threads, because clients wait only for the main thread. Only
// Linux has priorities per thread, so elsewhere these functions do nothing.

/**
 * Nice value (-20 to 19, where 19 is the lowest priority) of background threads. It is moderate
 * because the SQLite writer and the audit log must keep up even on a busy machine, or the Raft
 * leader would have to pause.
 */
const WORK_NICENESS = 5;
/**
 * Nice value of the threads that transfer snapshots. There are up to 8, which together should weigh
 * less than the main thread.
 */
const SNAPSHOT_NICENESS = 12;
const COMPILER_NICENESS = 10;
const LOWEST_NICENESS = 19;
const CALLING_THREAD = 0;
const THREADS = '/proc/self/task';

/** Lowers the calling thread's priority below the main thread's. */
export function workInBackground(): void {
  if (process.platform === 'linux') attempt(() => setPriority(CALLING_THREAD, WORK_NICENESS));
}

/**
 * Lowers the calling thread's priority for snapshot work, below the threads that write the books
 * and the audit log.
 */
export function snapshotInBackground(): void {
  if (process.platform === 'linux') attempt(() => setPriority(CALLING_THREAD, SNAPSHOT_NICENESS));
}

/**
 * Gives the calling thread the lowest CPU priority, so that a batch job doesn't slow servers on the
 * same machine. Works only on Linux, and only against threads in the same cgroup.
 */
export function giveWayToServers(): void {
  if (process.platform === 'linux') attempt(() => setPriority(CALLING_THREAD, LOWEST_NICENESS));
}

/**
 * Lowers the priority of V8's worker threads, which compile during a server's first minutes under
 * load.
 */
export function compileInBackground(): void {
  if (process.platform !== 'linux') return;
  attempt(() => {
    for (const thread of readdirSync(THREADS)) {
      const name = readFileSync(`${THREADS}/${thread}/comm`, 'utf8');
      if (name.includes('V8Worker')) setPriority(Number(thread), COMPILER_NICENESS);
    }
  });
}

function attempt(lower: () => void): void {
  try {
    lower();
  } catch {
    // A server works at any priority. It may have been started with an even lower one, which only
    // root may raise, or in a sandbox that forbids the call.
  }
}
