import { topologyText } from '../plan/cluster.ts';
import type { RunReport } from './report.ts';
import type { VerdictRow } from './verdict-row.ts';

/**
 * A run's result as `--json` prints it. A time of null means "never". docs/reference/drills.md
 * defines the fields.
 */
export interface JsonReport {
  readonly drill: string;
  readonly seed: number;
  readonly mode: 'simulated' | 'live';
  readonly topology: string;
  readonly verdict: 'pass' | 'fail';
  /** Whether the run had no pass criteria beyond safety, so that availability was not checked. */
  readonly safety_only: boolean;
  /** Advice on what to change in the cluster, or null if the run met all its bounds. */
  readonly advice: string | null;
  readonly checks: readonly VerdictRow[];
  readonly offered_per_second: number;
  readonly transfers_per_second: number;
  readonly availability: number;
  readonly answered_within_2s: number;
  readonly acknowledged: number;
  readonly acknowledged_lost: number;
  readonly rto_ms: number | null;
  /**
   * The span of acknowledged transfers that a disaster promotion lost. Present only if the run has
   * a promotion or an arbiter.
   */
  readonly rpo_ms?: number;
  /**
   * The outcome of the disaster promotion. Present only if the run has a promotion or an arbiter.
   */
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
  /** Hash of all events of a simulated run, equal for identical runs. Null on real processes. */
  readonly run_hash: string | null;
  /** Whether the verdict is `pass`. All commands report success under this key. */
  readonly ok: boolean;
}

export function jsonOf({
  record,
  metrics,
  checks,
  verdict,
  isSafetyOnly,
  advice,
}: RunReport): JsonReport {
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

export function jsonLine(report: RunReport): string {
  return JSON.stringify(jsonOf(report));
}
