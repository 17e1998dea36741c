/** Throughput and latency measured at one offered rate. Rates are in transfers per second. */
export interface RateResult {
  readonly offeredPerSecond: number;
  readonly answeredPerSecond: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
}

/** Parameters of the search for the highest sustainable rate. */
export interface KneeBounds {
  readonly p99MsMax: number;
  /**
   * Relative precision of the search: it ends when its two bounds differ by at most this fraction.
   */
  readonly precision: number;
  readonly fromPerSecond: number;
  readonly toPerSecond: number;
  /** Duration of each measurement. Responses are counted in whole requests of `batch` transfers. */
  readonly durationMs: number;
  readonly batch: number;
}

/**
 * Largest fraction by which throughput may be below the offered rate and still count as keeping up.
 */
const SHORTFALL_MAX = 0.02;

/** Whether the cluster sustained the offered rate within the limit on p99 latency. */
export function keepsUp(probe: RateResult, { p99MsMax, durationMs, batch }: KneeBounds): boolean {
  const { offeredPerSecond, answeredPerSecond, p50Ms, p99Ms } = probe;
  // Allow for what the end of the measurement cuts off: one request, and those that were slower
  // than usual just then.
  const missed = batch + (offeredPerSecond * (p99Ms - p50Ms)) / 1_000;
  const perSecond = answeredPerSecond + (missed * 1_000) / durationMs;
  return p99Ms <= p99MsMax && perSecond >= offeredPerSecond * (1 - SHORTFALL_MAX);
}

/**
 * Finds the highest rate that the cluster sustains (the knee of the latency curve), by doubling the
 * rate and then bisecting. `at` measures one rate. Returns that rate's measurement, or null if no
 * rate was sustained.
 */
export function findKnee(
  at: (perSecond: number) => RateResult,
  bounds: KneeBounds,
): RateResult | null {
  let best: RateResult | null = null;
  let low = 0;
  let high: number | null = null;
  let rate = bounds.fromPerSecond;
  while (rate <= bounds.toPerSecond && (high === null || high - low > low * bounds.precision)) {
    const probe = at(Math.round(rate));
    if (keepsUp(probe, bounds)) {
      best = probe;
      low = rate;
    } else {
      high = rate;
      if (low === 0) {
        if (rate < 2) return null;
        rate /= 4;
        high = null;
        continue;
      }
    }
    rate = high === null ? rate * 2 : (low + high) / 2;
  }
  return best;
}
