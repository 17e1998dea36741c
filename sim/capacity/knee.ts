/** A probe shows what became of a load at one rate. */
export interface Probe {
  readonly offeredPerSecond: number;
  readonly answeredPerSecond: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
}

export interface KneeBounds {
  readonly p99MsMax: number;
  /** Two rates are told apart if they differ by this share. */
  readonly stepShare: number;
  readonly fromPerSecond: number;
  readonly toPerSecond: number;
  /** A probe counts answers for this long, in whole requests of `batch` transfers. */
  readonly durationMs: number;
  readonly batch: number;
}

/** Answers that keep up fall short of what was asked by this share at the most. */
const SHORT_SHARE = 0.02;

export function keepsUp(probe: Probe, { p99MsMax, durationMs, batch }: KneeBounds): boolean {
  const { offeredPerSecond, answeredPerSecond, p50Ms, p99Ms } = probe;
  // The count misses a request that its end cuts in two, and those that are slower than usual just then.
  const missed = batch + (offeredPerSecond * (p99Ms - p50Ms)) / 1_000;
  const perSecond = answeredPerSecond + (missed * 1_000) / durationMs;
  return p99Ms <= p99MsMax && perSecond >= offeredPerSecond * (1 - SHORT_SHARE);
}

/**
 * The rate is doubled until answers don't keep up, and then found by halves. Null means that they
 * never kept up.
 */
export function findKnee(at: (perSecond: number) => Probe, bounds: KneeBounds): Probe | null {
  let best: Probe | null = null;
  let low = 0;
  let high: number | null = null;
  let rate = bounds.fromPerSecond;
  while (rate <= bounds.toPerSecond && (high === null || high - low > low * bounds.stepShare)) {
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
