import { longestGapMs, type TransferTiming } from '../failover/gaps.ts';
import { latencyOf } from '../runner/timings.ts';

/** A time interval, in ms since the start of the load. */
export interface LoadSpan {
  readonly fromMs: number;
  readonly toMs: number;
}

/** Counts and latencies of the transfers that were scheduled within a time interval. */
export interface SpanStats extends LoadSpan {
  readonly transfers: number;
  readonly failed: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly slowestMs: number;
}

export interface PhaseReport extends SpanStats {
  readonly name: string;
  /**
   * Longest time in which some unit answered no transfer, among the pauses that began in this
   * phase.
   */
  readonly pauseMs: number;
}

export type ReplicaRole = 'leads' | 'votes' | 'follows';

/** A time interval during which a server held a replica of a unit in one role. */
export interface Stay extends LoadSpan {
  readonly unitId: number;
  readonly serverId: number;
  readonly part: ReplicaRole;
}

export interface RoomsReport {
  readonly ok: boolean;
  readonly units: number;
  readonly perSecond: number;
  readonly servers: readonly {
    readonly id: number;
    readonly zone: string;
    readonly city: string;
  }[];
  readonly acknowledged: number;
  readonly failed: number;
  readonly pauseMs: number;
  readonly phases: readonly PhaseReport[];
  /** Counts and latencies for each half second. */
  readonly timeline: readonly SpanStats[];
  readonly stays: readonly Stay[];
  /** Problems that the checks found. Empty if all passed. */
  readonly wrong: readonly string[];
}

const TIMELINE_STEP_MS = 500;

export function phaseOf(
  name: string,
  span: LoadSpan,
  sent: readonly TransferTiming[],
): PhaseReport {
  const units = new Set(sent.flatMap((one) => one.units));
  // A pause that begins in this phase counts in full, even if it ends in the next.
  const gaps = [...units].map((unit) => {
    const next = sent.reduce(
      (first, { units: touched, answeredMs: atMs }) =>
        atMs !== null && atMs >= span.toMs && touched.includes(unit)
          ? Math.min(first, atMs)
          : first,
      Infinity,
    );
    const toMs = Number.isFinite(next) ? next : span.toMs;
    return longestGapMs(sent, new Set([unit]), { fromMs: span.fromMs, toMs });
  });
  return { name, ...statsOf(span, sent), pauseMs: Math.round(Math.max(0, ...gaps)) };
}

export function spanStatsOf(endMs: number, sent: readonly TransferTiming[]): SpanStats[] {
  const steps = Array.from(
    { length: Math.ceil(endMs / TIMELINE_STEP_MS) },
    (): TransferTiming[] => [],
  );
  for (const one of sent) steps[Math.floor(one.dueMs / TIMELINE_STEP_MS)]?.push(one);
  return steps.map((step, i) => {
    const fromMs = i * TIMELINE_STEP_MS;
    return statsOf({ fromMs, toMs: Math.min(endMs, fromMs + TIMELINE_STEP_MS) }, step);
  });
}

function statsOf({ fromMs, toMs }: LoadSpan, sent: readonly TransferTiming[]): SpanStats {
  const due = sent.filter(({ dueMs }) => dueMs >= fromMs && dueMs < toMs);
  const times = due
    .flatMap(({ dueMs, answeredMs }) => (answeredMs === null ? [] : [answeredMs - dueMs]))
    .sort((a, b) => a - b);
  const { p50, p99 } = latencyOf(times);
  return {
    fromMs,
    toMs,
    transfers: due.length,
    failed: due.length - times.length,
    p50Ms: p50,
    p99Ms: p99,
    slowestMs: Math.round(times.at(-1) ?? 0),
  };
}
