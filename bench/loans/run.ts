import { loadavg } from 'node:os';
import { type OnClusterOptions, onCluster } from '../on-cluster.ts';
import { round } from '../runner/timings.ts';
import { DATES } from './book.ts';
import { measureDays } from './days.ts';
import { measureReads } from './reads.ts';
import type { CpuTime } from './stage.ts';

export interface LoansBenchOptions extends OnClusterOptions {
  /**
   * Number of loans per lender. It is rounded up to a multiple of 28, so that each due date has as
   * many.
   */
  readonly loans: number;
  readonly months: number;
}

export interface CpuMs {
  readonly client_ms: number;
  readonly servers_ms: number;
}

/**
 * The CPU times of two cases. `ratio` is `compared` divided by `base`, for client and servers
 * together.
 */
export interface CpuComparison {
  readonly base: CpuMs;
  readonly compared: CpuMs;
  readonly ratio: number;
}

/** Result of `bench loans`, as `--json` prints it. */
export interface LoansBenchReport {
  readonly ok: boolean;
  readonly loans: number;
  readonly months: number;
  /**
   * CPU time of a business day with instalment loans, compared with credit lines. `empty_day` is
   * subtracted from both.
   */
  readonly day: CpuComparison;
  readonly empty_day: CpuMs;
  /** CPU time to load and read a loan in its last month, compared with its first. */
  readonly fresh_read: CpuComparison;
  readonly kept_read: CpuComparison;
  readonly load_average: number;
  readonly wrong: readonly string[];
}

/** Measures the CPU time of instalment loans: their day's work, and reading an old one. */
export function benchLoans(options: LoansBenchOptions): Promise<LoansBenchReport> {
  return onCluster(options, { zones: 3 }, async (cluster, [client]) => {
    const stage = { ...options, cluster, client: client! };
    const perDate = Math.ceil(options.loans / DATES);
    const { lines, instalments, empty, ...days } = await measureDays(stage, perDate);
    const { fresh, kept, ...reads } = await measureReads(stage, options.months);
    const wrong = [...days.wrong, ...reads.wrong];
    return {
      ok: wrong.length === 0,
      loans: perDate * DATES,
      months: options.months,
      day: comparisonOf(less(lines, empty), less(instalments, empty)),
      empty_day: shown(empty),
      fresh_read: comparisonOf(fresh.first, fresh.last),
      kept_read: comparisonOf(kept.first, kept.last),
      load_average: round(loadavg()[0]!),
      wrong,
    };
  });
}

function less(cpu: CpuTime, fixed: CpuTime): CpuTime {
  return { own: cpu.own - fixed.own, servers: cpu.servers - fixed.servers };
}

function comparisonOf(base: CpuTime, compared: CpuTime): CpuComparison {
  const ratio = round((compared.own + compared.servers) / (base.own + base.servers));
  return { base: shown(base), compared: shown(compared), ratio };
}

function shown({ own, servers }: CpuTime): CpuMs {
  return { client_ms: round(own), servers_ms: round(servers) };
}
