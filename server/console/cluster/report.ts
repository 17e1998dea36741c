import type { ServerMetrics } from '../wire/metrics.ts';

/** The metrics that a server last returned to this page, and the rates since the poll before. */
export interface ServerReport {
  readonly figures: ServerMetrics;
  /** Whether the server answered its most recent poll. */
  readonly isFresh: boolean;
  /** Rates between the last two polls. Null after the first poll of a server process. */
  readonly rates: ServerRates | null;
}

export interface ServerRates {
  /** Transfers per second that the server applied as leader, by unit. */
  readonly transfers: ReadonlyMap<number, number>;
  /** CPU use, where 1 is one full core. */
  readonly cpu: number;
}

export function reportOf(figures: ServerMetrics, last: ServerReport | undefined): ServerReport {
  if (last?.figures.startedMs !== figures.startedMs) return { figures, isFresh: true, rates: null };
  const before = last.figures;
  const ms = figures.uptimeMs - before.uptimeMs;
  if (ms <= 0) return { ...last, isFresh: true };
  const led = new Map(before.replicas.map(({ unit, transfers }) => [unit, transfers]));
  // The counter restarts at 0 if the replica was removed and created again.
  const transfers = figures.replicas.map(({ unit, transfers: now }): [number, number] => [
    unit,
    (Math.max(0, now - (led.get(unit) ?? 0)) * 1_000) / ms,
  ]);
  const rates = {
    transfers: new Map(transfers),
    cpu: (figures.cpuMs - before.cpuMs) / ms,
  };
  return { figures, isFresh: true, rates };
}
