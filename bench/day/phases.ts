import { type Latency, latencyOf } from '../latency.ts';
import { type Requests, sharedNowMs } from './customers.ts';

export interface Span {
  readonly fromMs: number;
  readonly toMs: number;
}

/** A phase has some spans of time in each round. */
export type Rounds = readonly (readonly Span[])[];

/** Customers saw this in all rounds of a phase together. */
export interface Phase {
  readonly seconds: number;
  readonly requests: number;
  readonly latency_ms: Latency;
}

/** The ratios are to the customers alone in the same rounds, and null where a phase had no request. */
export interface ComparedPhase extends Phase {
  readonly p50_ratio: number | null;
  readonly p99_ratio: number | null;
  readonly p99_ratios_by_round: readonly (number | null)[];
}

export async function spanOf(work: () => Promise<unknown>): Promise<Span> {
  const fromMs = sharedNowMs();
  await work();
  return { fromMs, toMs: sharedNowMs() };
}

export function secondsOf(spans: readonly Span[]): number {
  return spans.reduce((sum, { fromMs, toMs }) => sum + toMs - fromMs, 0) / 1_000;
}

/**
 * A request counts for the span in which it fell due. Taking all that overlap a short span would
 * favour the slow ones, whatever made them slow.
 */
export function phaseOf({ dueMs, tookMs }: Requests, spans: readonly Span[]): Phase {
  const within = tookMs.filter((_, i) =>
    spans.some(({ fromMs, toMs }) => dueMs[i]! >= fromMs && dueMs[i]! < toMs),
  );
  return {
    seconds: hundredths(secondsOf(spans)),
    requests: within.length,
    latency_ms: latencyOf(within.sort((a, b) => a - b)),
  };
}

export function comparedPhaseOf(requests: Requests, rounds: Rounds, alone: Rounds): ComparedPhase {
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

function ratioOf(quantile: keyof Latency, phase: Phase, base: Phase): number | null {
  if (phase.requests === 0 || base.requests === 0) return null;
  return hundredths(phase.latency_ms[quantile] / base.latency_ms[quantile]);
}

export function hundredths(value: number): number {
  return Math.round(value * 100) / 100;
}
