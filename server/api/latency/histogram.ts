/**
 * Upper bounds of the latency buckets. A commit within a city takes a few ms, and a request times
 * out after 10 s.
 */
const BOUNDS_MS = [0.5, 1, 2.5, 5, 10, 25, 50, 100, 250, 500, 1_000, 2_500, 5_000, 10_000, 30_000];
/**
 * Which durations are also remembered individually: the newest `kept` of those that took at least
 * `ms`.
 */
const LONG = { ms: 25, kept: 256 };

/**
 * A Prometheus latency histogram. Unlike the official client's, it can count one duration for many
 * transfers at once.
 */
export class Histogram {
  readonly #counts = new Float64Array(BOUNDS_MS.length + 1);
  #sumMs = 0;
  readonly #long: { readonly tookMs: number; readonly endedMs: number }[] = [];

  readonly add = (tookMs: number, count = 1): void => {
    let bucket = 0;
    while (bucket < BOUNDS_MS.length && tookMs > BOUNDS_MS[bucket]!) bucket += 1;
    this.#counts[bucket]! += count;
    this.#sumMs += tookMs * count;
    if (tookMs < LONG.ms) return;
    if (this.#long.push({ tookMs, endedMs: performance.now() }) > LONG.kept) this.#long.shift();
  };

  /**
   * Returns the longest duration that ended since `sinceMs` (by `performance.now()`), or 0 if none
   * reached 25 ms.
   */
  longestSince(sinceMs: number): number {
    const since = this.#long.filter(({ endedMs }) => endedMs >= sinceMs);
    return Math.max(0, ...since.map(({ tookMs }) => tookMs));
  }

  /**
   * Returns the samples in Prometheus' text format. `label` is '' or a pair such as
   * `method="Bank/Draw"`.
   */
  lines(name: string, label: string): string[] {
    let count = 0;
    const buckets = Array.from(this.#counts, (own, i) => {
      count += own;
      const bound = i < BOUNDS_MS.length ? BOUNDS_MS[i]! / 1_000 : '+Inf';
      return `${name}_bucket{${label}${label && ','}le="${bound}"} ${count}`;
    });
    const labels = label && `{${label}}`;
    return [
      ...buckets,
      `${name}_sum${labels} ${this.#sumMs / 1_000}`,
      `${name}_count${labels} ${count}`,
    ];
  }
}
