/**
 * Rounding of a run's metrics. It is done only here, so that the HTML, the JSON and the verdict
 * agree, and fractions and times are rounded to the cluster's disadvantage.
 */

/**
 * Returns `part / whole` rounded down to a millionth, so that less than all never shows as 1.
 * Returns 0 if `whole` is 0.
 */
export function shareDown(part: number, whole: number): number {
  return whole === 0 ? 0 : Math.floor((part * 1e6) / whole) / 1e6;
}

/** Rounds a time up to 0.1 ms. Returns null for an infinite time or NaN. */
export function msUp(ms: number): number | null {
  // Ignore an excess below 1 ns, which is floating-point error.
  return Number.isFinite(ms) ? Math.max(0, Math.ceil(ms * 10 - 1e-5)) / 10 : null;
}

/** Returns `count` per second over `ms`, rounded to 0.1. */
export function perSecond(count: number, ms: number): number {
  return ms <= 0 ? 0 : Math.round((count * 10_000) / ms) / 10;
}
