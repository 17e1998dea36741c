import { quantile } from '../../sim/report/quantile.ts';
import { FAULT_KINDS, type FaultKind, type Round } from './plan.ts';

/** What one round did and what its clients saw. */
export interface RoundReport extends Round {
  /** The fault in words, with the servers that it met. */
  readonly text: string;
  /** True if the fault happened and its victim led something. */
  readonly bitten: boolean;
  /** How many units had their leader hit. */
  readonly affected: number;
  /** How many of the affected units have a leader of a later term afterwards. */
  readonly elections: number;
  readonly acknowledged: number;
  /** How many transfers a client gave up. */
  readonly failed: number;
  readonly zones: readonly ClientView[];
  /** The time from the last answer until all replicas stood at the same entry. */
  readonly levelMs: number;
  /** Names what is wrong; a good round has nothing here. */
  readonly wrong: readonly string[];
}

/** What the client of a zone saw of the units that were hit. */
export interface ClientView {
  readonly zone: string;
  /** True if the client's own server was a victim. */
  readonly lost: boolean;
  /** The longest time from one answer to the next. */
  readonly gapMs: number;
  /** The longest time from when a transfer was due to its answer. */
  readonly slowestMs: number;
}

/** The `--json` line holds this and the summary. */
export interface FailoverReport {
  readonly seed: number;
  readonly units: number;
  readonly perSecond: number;
  readonly seconds: number;
  readonly acknowledged: number;
  readonly refused: number;
  /** Clients gave up so many transfers whose fate came out when the same id was asked for again. */
  readonly unknownResolved: number;
  readonly rounds: readonly RoundReport[];
  /** Names what was lost, falsified or unequal at the end; a good run has nothing here. */
  readonly wrong: readonly string[];
}

export interface Spread {
  readonly p50: number;
  readonly p99: number;
  readonly max: number;
}

/** What the clients saw of one kind of fault, over the rounds that bit. */
export interface KindSummary {
  readonly kind: FaultKind;
  readonly rounds: number;
  readonly bitten: number;
  /** The gaps of the worst client in each round, among those whose own zone stood. */
  readonly others: Spread | null;
  readonly own: Spread | null;
  readonly slowest: Spread | null;
  readonly failed: number;
}

/** This many rounds in a hundred must have bitten, or nothing was shown. */
const BITTEN_PERCENT_MIN = 60;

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
 * Gives the gap of the worst client in each round, among those whose own server was lost or not.
 */
export function gapsOf(rounds: readonly RoundReport[], lost: boolean): number[] {
  return rounds.flatMap(({ zones }) => {
    const gaps = zones.filter((zone) => zone.lost === lost).map(({ gapMs }) => gapMs);
    return gaps.length === 0 ? [] : [Math.max(...gaps)];
  });
}

export function enoughBitten(rounds: readonly RoundReport[]): boolean {
  const bitten = rounds.filter((round) => round.bitten).length;
  return bitten * 100 >= rounds.length * BITTEN_PERCENT_MIN;
}

/** True if everything holds that was checked. */
export function isOk(report: FailoverReport): boolean {
  return (
    report.rounds.length > 0 &&
    report.wrong.length === 0 &&
    report.rounds.every(({ wrong }) => wrong.length === 0) &&
    enoughBitten(report.rounds)
  );
}

/** Null if there are no values. */
export function spread(values: readonly number[]): Spread | null {
  if (values.length === 0) return null;
  const ascending = values.toSorted((a, b) => a - b);
  return { p50: quantile(ascending, 0.5), p99: quantile(ascending, 0.99), max: ascending.at(-1)! };
}
