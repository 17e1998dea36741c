import { topologyText } from '../plan/cluster.ts';
import type { Report } from './report.ts';
import type { Check } from './verdict.ts';

/** Machines read a run as one line. Null is a time that never came, see docs/reference/drills.md. */
export interface JsonReport {
  readonly drill: string;
  readonly seed: number;
  readonly mode: 'simulated' | 'live';
  readonly topology: string;
  readonly verdict: 'pass' | 'fail';
  /** True if the run had no bounds, so that availability was not judged. */
  readonly safety_only: boolean;
  /** What to change, if a bound was missed. */
  readonly advice: string | null;
  readonly checks: readonly Check[];
  readonly offered_per_second: number;
  readonly transfers_per_second: number;
  readonly availability: number;
  readonly answered_within_2s: number;
  readonly acknowledged: number;
  readonly acknowledged_lost: number;
  readonly rto_ms: number | null;
  /** Only a run with a promotion or an arbiter has these two. */
  readonly rpo_ms?: number;
  readonly promotion?: {
    readonly promoted_ms: number | null;
    readonly refusal: string | null;
    readonly lost: number;
    readonly sent_again: number;
    readonly refused_again: number;
    readonly two_banks_ms: number;
  };
  readonly longest_gap_ms: number;
  readonly latency_ms: {
    readonly p50: number | null;
    readonly p99: number | null;
    readonly p999: number | null;
  };
  /** A live run has no hash. */
  readonly run_hash: string | null;
  /** True if the verdict is `pass`. All commands tell of success by this name. */
  readonly ok: boolean;
}

export function jsonOf({
  record,
  metrics,
  checks,
  verdict,
  isSafetyOnly,
  advice,
}: Report): JsonReport {
  const { cities } = record;
  return {
    drill: record.plan.drill,
    seed: record.plan.seed,
    mode: record.mode,
    topology: topologyText(record.plan),
    verdict,
    safety_only: isSafetyOnly,
    advice,
    checks,
    offered_per_second: metrics.offeredPerSecond,
    transfers_per_second: metrics.transfersPerSecond,
    availability: metrics.availability,
    answered_within_2s: metrics.answeredWithin2s,
    acknowledged: metrics.acknowledged,
    acknowledged_lost: metrics.acknowledgedLost,
    rto_ms: metrics.rtoMs,
    ...(cities && {
      rpo_ms: cities.rpoMs,
      promotion: {
        promoted_ms: cities.promotedMs,
        refusal: cities.refusal,
        lost: cities.lost,
        sent_again: cities.sentAgain,
        refused_again: cities.refusedAgain,
        two_banks_ms: cities.twoBanksMs,
      },
    }),
    longest_gap_ms: metrics.longestGapMs,
    latency_ms: metrics.latencyMs,
    run_hash: record.runHash,
    ok: verdict === 'pass',
  };
}

export function jsonLine(report: Report): string {
  return JSON.stringify(jsonOf(report));
}
