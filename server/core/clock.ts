/** The time source that the host injects, so that the simulator can control time. */
export interface Clock {
  /** Monotonic time in ms. Use it only for timeouts and ages. */
  monotonicMs(): number;
  /**
   * Wall-clock time in ns since 1970, which may jump. Never use it for timeouts. Timestamps come
   * from `MajorityClock`, in which this clock is one vote.
   */
  wallNs(): bigint;
}

/** The wall clock in whole milliseconds since 1970. */
export function wallMs(clock: Clock): number {
  return Math.max(0, Number(clock.wallNs() / 1_000_000n));
}
