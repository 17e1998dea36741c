import type { Figures } from '../wire/figures.ts';

/** The last that a server has told this page, with what has changed since the time before. */
export interface Report {
  readonly figures: Figures;
  /** The server has answered the last time that it was asked. */
  readonly isFresh: boolean;
  /** The first figures of a process give no rates. */
  readonly rates: Rates | null;
}

export interface Rates {
  /** Maps a unit to the transfers a second that the server has applied as its leader. */
  readonly transfers: ReadonlyMap<number, number>;
  /** 1 stands for all of one core. */
  readonly cpu: number;
}

export function reportOf(figures: Figures, last: Report | undefined): Report {
  if (last?.figures.startedMs !== figures.startedMs) return { figures, isFresh: true, rates: null };
  const before = last.figures;
  const ms = figures.uptimeMs - before.uptimeMs;
  if (ms <= 0) return { ...last, isFresh: true };
  const led = new Map(before.replicas.map(({ unit, transfers }) => [unit, transfers]));
  // The count of a replica that has left and come back begins anew.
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
