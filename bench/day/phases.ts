import {
  type Latency,
  latencyOf,
  round,
  type TimeSpan,
  type Timings,
  tookWithin,
} from '../runner/timings.ts';

/** The time spans during which one phase of the benchmark ran, grouped by round. */
export type PhaseSpans = readonly (readonly TimeSpan[])[];

/** The customers' requests and latency during one phase of the benchmark, over all rounds. */
export interface PhaseStats {
  readonly seconds: number;
  readonly requests: number;
  readonly latency_ms: Latency;
}

/**
 * A phase's latency, with its ratios to the baseline (customers alone) of the same rounds. A ratio
 * is null if either side had no request.
 */
export interface ComparedPhase extends PhaseStats {
  readonly p50_ratio: number | null;
  readonly p99_ratio: number | null;
  readonly p99_ratios_by_round: readonly (number | null)[];
}

export function secondsOf(spans: readonly TimeSpan[]): number {
  return spans.reduce((sum, { fromMs, toMs }) => sum + toMs - fromMs, 0) / 1_000;
}

export function phaseOf(requests: Timings, spans: readonly TimeSpan[]): PhaseStats {
  const within = tookWithin(requests, spans);
  return {
    seconds: round(secondsOf(spans)),
    requests: within.length,
    latency_ms: latencyOf(within),
  };
}

export function comparedPhaseOf(
  requests: Timings,
  rounds: PhaseSpans,
  alone: PhaseSpans,
): ComparedPhase {
  const [phase, base] = [phaseOf(requests, rounds.flat()), phaseOf(requests, alone.flat())];
  return {
    ...phase,
    p50_ratio: ratioOf('p50', phase, base),
    p99_ratio: ratioOf('p99', phase, base),
    p99_ratios_by_round: rounds.map((spans, i) =>
      ratioOf('p99', phaseOf(requests, spans), phaseOf(requests, alone[i]!)),
    ),
  };
}

function ratioOf(quantile: keyof Latency, phase: PhaseStats, base: PhaseStats): number | null {
  if (phase.requests === 0 || base.requests === 0) return null;
  return round(phase.latency_ms[quantile] / base.latency_ms[quantile]);
}
