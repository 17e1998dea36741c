import { setPriority } from 'node:os';

/** Linux gives threads priorities from -20 to 19, where 19 is the lowest. */
const NICENESS = 5;

/** Lets the calling thread give way to the logic thread, for which clients wait. */
export function workInBackground(): void {
  // Elsewhere than on Linux this would change the priority of the whole process.
  if (process.platform !== 'linux') return;
  try {
    setPriority(NICENESS);
  } catch {
    // The server was started with a lower priority still, which only root may raise.
  }
}
