import { FAULTS_TOOK_EFFECT } from '../../sim/report/verdict.ts';
import { table } from '../terminal/show.ts';
import type { PlanResult } from './plan-child.ts';

/** The totals of a swarm of random simulations, as `drill swarm --json` prints them. */
export interface SwarmSummary {
  readonly from: number;
  readonly seeds: number;
  readonly failed: readonly { readonly seed: number; readonly check: string }[];
  /** The seeds in whose runs no fault took effect, so that they tested nothing. */
  readonly without_effect: readonly number[];
  readonly seconds: number;
  readonly simulated_seconds: number;
  readonly requests: number;
  /** For each rare code path: how often it was taken, and in how many seeds. */
  readonly coverage: readonly {
    readonly path: string;
    readonly times: number;
    readonly seeds: number;
  }[];
}

export function summaryOf(
  results: readonly PlanResult[],
  from: number,
  seconds: number,
): SwarmSummary {
  const sum = (of: (result: PlanResult) => number) =>
    results.reduce((total, result) => total + of(result), 0);
  const paths = new Set(results.flatMap(({ coverage }) => Object.keys(coverage)));
  return {
    from,
    seeds: results.length,
    failed: results
      .filter(hasFailed)
      .map(({ plan, failed }) => ({ seed: plan.seed, check: failed[0]!.check }))
      .toSorted((a, b) => a.seed - b.seed),
    without_effect: results
      .filter((result) => result.failed.length > 0 && !hasFailed(result))
      .map(({ plan }) => plan.seed)
      .toSorted((a, b) => a - b),
    seconds,
    simulated_seconds: Math.round(sum(({ simulatedMs }) => simulatedMs) / 1_000),
    requests: sum(({ requests }) => requests),
    coverage: [...paths].sort().map((path) => ({
      path,
      times: sum(({ coverage }) => coverage[path] ?? 0),
      seeds: results.filter(({ coverage }) => (coverage[path] ?? 0) > 0).length,
    })),
  };
}

/**
 * Whether a random run has found a problem. A run in which merely no fault took effect doesn't
 * count.
 */
export function hasFailed({ failed }: PlanResult): boolean {
  return failed.some(({ check }) => check !== FAULTS_TOOK_EFFECT);
}

export function summaryText(summary: SwarmSummary): string {
  const { seeds, from, failed, without_effect, seconds, simulated_seconds, requests, coverage } =
    summary;
  const rows = coverage.map(({ path, times, seeds }) => [path, `${times}`, `${seeds}`]);
  return [
    `${seeds} seeds from ${from}: ${failed.length} failed, ${without_effect.length} without any fault that took effect`,
    `${requests} requests in ${simulated_seconds} simulated seconds, ${seconds} s of the clock`,
    table([['rare path', 'times', 'seeds'], ...rows]),
  ].join('\n');
}
