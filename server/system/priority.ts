import { readdirSync, readFileSync } from 'node:fs';
import { setPriority } from 'node:os';

// Clients wait for the logic thread alone, so on a busy machine all other work gives way to it.
// Elsewhere than on Linux a priority belongs to the whole process, and stays as it is.

/**
 * Linux gives threads priorities from -20 to 19, where 19 is the lowest. Books and audit log must
 * still get enough of a full machine to keep up, or their leader would have to pause.
 */
const WORK_NICENESS = 5;
/** A server has up to eight threads for snapshots, which together should weigh less than its logic. */
const SNAPSHOT_NICENESS = 12;
const COMPILER_NICENESS = 10;
const LOWEST_NICENESS = 19;
const CALLING_THREAD = 0;
const THREADS = '/proc/self/task';

/** Lowers the priority of the calling thread. */
export function workInBackground(): void {
  if (process.platform === 'linux') attempt(() => setPriority(CALLING_THREAD, WORK_NICENESS));
}

/** Lowers the priority of the calling thread below that of books and audit log. */
export function copyInBackground(): void {
  if (process.platform === 'linux') attempt(() => setPriority(CALLING_THREAD, SNAPSHOT_NICENESS));
}

/** Gives the calling thread the lowest priority, which counts within its control group alone. */
export function giveWayToServers(): void {
  if (process.platform === 'linux') attempt(() => setPriority(CALLING_THREAD, LOWEST_NICENESS));
}

/** Lowers the priority of V8's threads, which compile for a server's first minutes under load. */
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
    // A server works at any priority. It may have been started with a lower one still, which only
    // root may raise, or in a sandbox that forbids the call.
  }
}
