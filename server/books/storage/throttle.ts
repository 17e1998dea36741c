/**
 * A shared word with the factor by which commits are slowed down, for tests of slow disks. Changing
 * it wakes a waiting thread at once.
 */
export type Throttle = Int32Array<SharedArrayBuffer>;

export function makeThrottle(slowness: number): Throttle {
  const throttle = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT));
  throttle[0] = slowness;
  return throttle;
}

export function setSlowness(throttle: Throttle, slowness: number): void {
  Atomics.store(throttle, 0, slowness);
  Atomics.notify(throttle, 0);
}

/**
 * Simulates a slow disk: after work that took `tookMs`, blocks the thread until the total time is
 * `tookMs` times the throttle's factor.
 */
export function waitAsSlow(throttle: Throttle, tookMs: number): void {
  const slowness = Atomics.load(throttle, 0);
  if (slowness > 1) Atomics.wait(throttle, 0, slowness, tookMs * (slowness - 1));
}
