import { z } from 'zod';
import { DAY_MS, HOUR_MS } from '../../../proto/time.ts';

/**
 * The windows over which growth is measured: the last day and the last week. The faster rate
 * counts.
 */
const WINDOWS_MS = [DAY_MS, 7 * DAY_MS] as const;
/** Minimum period of measurement before growth rates are reported. */
const MEASURED_MS_MIN = 60_000;
/** Minimum size of received replicas from which this server's transfer speed is measured. */
const RECEIVED_BYTES_MIN = 256 << 20;

/** One measurement of a replica: [time in ms since 1970, bytes in use, number of accounts]. */
const sampleSchema = z.tuple([z.number(), z.number(), z.number()]);
type Sample = z.infer<typeof sampleSchema>;

const recordSchema = z.object({
  /** Hourly measurements by unit, oldest first. */
  samples: z.record(z.string(), z.array(sampleSchema)),
  /** The units whose replicas this server is receiving, and since when. Null if there are none. */
  receiving: z.object({ sinceMs: z.number(), units: z.array(z.number()) }).nullable(),
  /**
   * The speed at which the last large replicas were received, including catching up. 0 if never
   * measured.
   */
  receivedBytesPerSecond: z.number(),
});

export interface ReplicaSize {
  readonly unit: number;
  /** Bytes in the used pages of the unit's SQLite books and audit log. */
  readonly usedBytes: number;
  readonly accounts: number;
  /**
   * Whether the replica has no data yet, is catching up, or is up to date. Only the size of a
   * current one measures growth.
   */
  readonly state: 'empty' | 'behind' | 'current';
}

export interface GrowthRates {
  /**
   * The period over which all replicas have been measured. 0 means that the rates are not known
   * yet.
   */
  readonly measuredMs: number;
  readonly bytesPerDay: number;
  readonly accountsPerDay: number;
}

/**
 * Measures how fast a server's replicas grow. Each is measured separately, so adding or removing
 * one doesn't count as growth.
 */
export class GrowthTracker {
  /** The state to persist across restarts, as JSON. */
  readonly record: z.infer<typeof recordSchema>;
  readonly #latest = new Map<string, Sample>();

  /**
   * `stored` is an earlier `record`. Anything else, such as null, starts the measurements afresh.
   */
  constructor(stored: unknown) {
    const empty = { samples: {}, receiving: null, receivedBytesPerSecond: 0 };
    this.record = recordSchema.safeParse(stored).data ?? empty;
  }

  /**
   * Records the current sizes of all replicas. Returns true if `record` has changed and should be
   * saved.
   */
  observe(nowMs: number, replicas: readonly ReplicaSize[]): boolean {
    const before = this.record.samples;
    let hasChanged = this.#timeReceiving(nowMs, replicas);
    this.record.samples = {};
    for (const { unit, usedBytes, accounts, state } of replicas) {
      // The clock may have been set back.
      const past = (before[unit] ?? []).filter(([atMs]) => atMs <= nowMs);
      const samples = past.slice(startOf(past, nowMs - WINDOWS_MS[1]));
      this.record.samples[unit] = samples;
      if (samples.length === 0) this.#latest.delete(`${unit}`);
      if (state !== 'current') continue;
      const sample: Sample = [nowMs, usedBytes, accounts];
      this.#latest.set(`${unit}`, sample);
      if (Math.floor(nowMs / HOUR_MS) * HOUR_MS <= (samples.at(-1)?.[0] ?? -1)) continue;
      samples.push(sample);
      hasChanged = true;
    }
    return hasChanged;
  }

  get rates(): GrowthRates {
    const [day, week] = WINDOWS_MS.map((ms) => this.#ratesOver(ms)) as [GrowthRates, GrowthRates];
    if (week.measuredMs < MEASURED_MS_MIN || week.measuredMs === Infinity)
      return { measuredMs: 0, bytesPerDay: 0, accountsPerDay: 0 };
    return {
      measuredMs: week.measuredMs,
      bytesPerDay: Math.max(0, day.bytesPerDay, week.bytesPerDay),
      accountsPerDay: Math.max(0, day.accountsPerDay, week.accountsPerDay),
    };
  }

  #ratesOver(windowMs: number): GrowthRates {
    const rates = { measuredMs: Infinity, bytesPerDay: 0, accountsPerDay: 0 };
    for (const [unit, samples] of Object.entries(this.record.samples)) {
      const last = this.#latest.get(unit) ?? samples.at(-1) ?? [0, 0, 0];
      const first = samples[startOf(samples, last[0] - windowMs)] ?? last;
      const spanMs = last[0] - first[0];
      rates.measuredMs = Math.min(rates.measuredMs, spanMs);
      rates.bytesPerDay += (grownBytes(samples, first, last) * DAY_MS) / spanMs;
      rates.accountsPerDay += ((last[2] - first[2]) * DAY_MS) / spanMs;
    }
    return rates;
  }

  #timeReceiving(nowMs: number, replicas: readonly ReplicaSize[]): boolean {
    const { record } = this;
    const { sinceMs = nowMs, units = [] } = record.receiving ?? {};
    const added = replicas.filter(({ unit, state }) => state === 'empty' && !units.includes(unit));
    if (added.length > 0) {
      record.receiving = { sinceMs, units: [...units, ...added.map(({ unit }) => unit)] };
      return true;
    }
    const received = replicas.filter(({ unit }) => units.includes(unit));
    if (units.length === 0 || received.some(({ state }) => state !== 'current')) return false;
    const bytes = received.reduce((sum, { usedBytes }) => sum + usedBytes, 0);
    if (bytes >= RECEIVED_BYTES_MIN && nowMs > sinceMs)
      record.receivedBytesPerSecond = (bytes * 1_000) / (nowMs - sinceMs);
    record.receiving = null;
    return true;
  }
}

/**
 * Returns the bytes gained between two samples, summed day by day, with a day that shrinks counted
 * as 0. So daily deletions are subtracted, but a day that archives a month doesn't hide the other
 * days' growth.
 */
function grownBytes(samples: readonly Sample[], first: Sample, last: Sample): number {
  if (last[0] <= first[0]) return 0;
  const before = samples[startOf(samples, Math.max(first[0], last[0] - DAY_MS))]!;
  return Math.max(0, last[1] - before[1]) + grownBytes(samples, first, before);
}

/** Returns the index of the newest sample at or before `fromMs`, or 0 if there is none. */
function startOf(samples: readonly Sample[], fromMs: number): number {
  return Math.max(
    0,
    samples.findLastIndex(([atMs]) => atMs <= fromMs),
  );
}
