import { quantile } from '../../sim/report/quantile.ts';
import { FAULT_KINDS, type FailoverRound, type FaultKind } from './plan.ts';

/** The fault of one failover round, and what the clients saw. */
export interface RoundReport extends FailoverRound {
  /** Description of the fault, naming the zones that it hit. */
  readonly text: string;
  /** Whether the fault took effect and hit at least one unit's leader. */
  readonly bitten: boolean;
  /** Number of units whose leader was hit. */
  readonly affected: number;
  /** Number of affected units whose Raft term was higher after the round. */
  readonly elections: number;
  readonly acknowledged: number;
  /** Number of transfers on which a client gave up. */
  readonly failed: number;
  readonly zones: readonly ClientView[];
  /** Time that all replicas needed after the round's load to reach the same log entry. */
  readonly levelMs: number;
  /** Problems that the round's checks found. Empty if all passed. */
  readonly wrong: readonly string[];
}

/** What one zone's client saw, during a failover round, of the units that were hit. */
export interface ClientView {
  readonly zone: string;
  /** Whether the server in the client's own zone was a victim. */
  readonly lost: boolean;
  /** Longest time without a response from one of the affected units. */
  readonly gapMs: number;
  /** Highest latency of a transfer, from its scheduled send time. */
  readonly slowestMs: number;
}

/** Result of `bench failover`. `--json` prints it together with a summary by kind of fault. */
export interface FailoverReport {
  readonly seed: number;
  readonly units: number;
  readonly perSecond: number;
  readonly seconds: number;
  readonly acknowledged: number;
  readonly refused: number;
  /**
   * Number of transfers on which a client gave up, and whose outcome was then determined by asking
   * again with the same id.
   */
  readonly unknownResolved: number;
  readonly rounds: readonly RoundReport[];
  /**
   * Problems that the final checks found, such as lost transfers or replicas that differ. Empty if
   * all passed.
   */
  readonly wrong: readonly string[];
}

export interface GapStats {
  readonly p50: number;
  readonly p99: number;
  readonly max: number;
}

/** What the clients saw of one kind of fault, over the rounds in which it hit a leader. */
export interface KindSummary {
  readonly kind: FaultKind;
  readonly rounds: number;
  readonly bitten: number;
  /**
   * Percentiles, over the rounds, of the longest time without a response among the clients whose
   * own zone was not hit. Null if there were none.
   */
  readonly others: GapStats | null;
  readonly own: GapStats | null;
  readonly slowest: GapStats | null;
  readonly failed: number;
}

/**
 * Percentage of rounds in which the fault must hit a leader, or the run proves too little and
 * fails.
 */
const HIT_PERCENT_MIN = 60;

export function summarize(rounds: readonly RoundReport[]): KindSummary[] {
  return FAULT_KINDS.flatMap((kind) => {
    const all = rounds.filter((round) => round.kind === kind);
    const bitten = all.filter((round) => round.bitten);
    if (all.length === 0) return [];
    return [
      {
        kind,
        rounds: all.length,
        bitten: bitten.length,
        others: spread(gapsOf(bitten, false)),
        own: spread(gapsOf(bitten, true)),
        slowest: spread(
          bitten.map(({ zones }) =>
            Math.max(0, ...zones.filter(({ lost }) => !lost).map((z) => z.slowestMs)),
          ),
        ),
        failed: bitten.reduce((sum, { failed }) => sum + failed, 0),
      },
    ];
  });
}

/**
 * Returns each round's longest gap between responses, among the clients whose own zone was hit
 * (`lost`) or was not. Skips rounds without such a client.
 */
export function gapsOf(rounds: readonly RoundReport[], lost: boolean): number[] {
  return rounds.flatMap(({ zones }) => {
    const gaps = zones.filter((zone) => zone.lost === lost).map(({ gapMs }) => gapMs);
    return gaps.length === 0 ? [] : [Math.max(...gaps)];
  });
}

export function enoughHits(rounds: readonly RoundReport[]): boolean {
  const bitten = rounds.filter((round) => round.bitten).length;
  return bitten * 100 >= rounds.length * HIT_PERCENT_MIN;
}

/** Whether all checks passed, and enough faults hit a leader. */
export function isOk(report: FailoverReport): boolean {
  return (
    report.rounds.length > 0 &&
    report.wrong.length === 0 &&
    report.rounds.every(({ wrong }) => wrong.length === 0) &&
    enoughHits(report.rounds)
  );
}

/** Returns the median, p99 and maximum of `values`, or null if there are none. */
export function spread(values: readonly number[]): GapStats | null {
  if (values.length === 0) return null;
  const ascending = values.toSorted((a, b) => a - b);
  return { p50: quantile(ascending, 0.5), p99: quantile(ascending, 0.99), max: ascending.at(-1)! };
}
