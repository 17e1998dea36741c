import { count, percent } from '../../sim/report/html/format.ts';
import { median } from '../../sim/report/quantile.ts';
import { SEAL_EVERY_SECONDS } from '../settle.ts';
import { BEHIND_MS_MAX } from './open-loops.ts';
import {
  type Contest,
  type MedianRange,
  type PeersReport,
  replicasText,
  unitsText,
} from './report.ts';
import { WORKLOADS, type Workload } from './workload.ts';

/**
 * A result table of `bench peers`, rendered alike as text, Markdown or HTML. The first column
 * labels the row.
 */
export interface ResultTable {
  readonly title: string;
  readonly head: readonly string[];
  readonly rows: readonly (readonly string[])[];
}

/**
 * Minimum number of rounds for a result. With fewer the spread is unreliable, and the report calls
 * the run a trial.
 */
export const ROUNDS_MIN = 5;
const NONE = '-';

export function legendOf({ plan }: PeersReport): string[] {
  return [
    'Rates, ratios and closed-loop latencies are medians of the rounds (lowest-highest).',
    "A ratio is Evenkeel's rate divided by the peer's in the same round: above 1 Evenkeel is ahead.",
    'Transfers/s end with the last answer. Settled/s end when deferred work is done too.',
    'The CPU time of all servers and of the client, in us a transfer, includes that work.',
    `Evenkeel seals every ${SEAL_EVERY_SECONDS} s. A seal is timed after each run, and counts by the run's share of that time.`,
    ...(plan.rates.length === 0
      ? []
      : [
          `Open-loop latency counts from when a transfer was due, in the rounds that answered all within ${BEHIND_MS_MAX / 1_000} s.`,
        ]),
    'The counts of transfers and a sample of accounts were found right after each run, and all accounts at the end.',
  ];
}

export function conditionsOf({ machine, plan }: PeersReport): string[] {
  return [
    `Client and all servers share ${machine}.`,
    `${count(plan.accounts)} accounts with limits, random amounts, an indexed random reference, batches of ${count(plan.batch)}.`,
    ...[plan, ...plan.otherLayouts].map(
      ({ crossings, ...units }) =>
        `Evenkeel with ${unitsText(units)}: ${percent(crossings)} of the transfers are between units.`,
    ),
    `Rounds: ${plan.turns}, with ${plan.seconds} s a run.`,
    ...(plan.turns < ROUNDS_MIN ? [`This is a trial: a result takes ${ROUNDS_MIN} rounds.`] : []),
  ];
}

export function speedTable(
  { replicas, results, ...units }: Contest,
  workload: Workload,
): ResultTable {
  return {
    title: `${replicasText(replicas)}, ${unitsText(units)}: ${WORKLOADS[workload]}`,
    head: [
      'system',
      'in flight',
      'transfers/s',
      'ratio',
      'settled/s',
      'settled ratio',
      'p50 ms',
      'p99 ms',
      'servers us',
      'client us',
    ],
    rows: results
      .filter((result) => result.workload === workload)
      .map(({ system, inFlight, answered, settled, latencyMs, perTransfer }) => [
        system,
        count(inFlight),
        ...[answered, settled].flatMap((of) => [figure(of.perSecond.median), ratioText(of.ratio)]),
        figure(latencyMs.p50),
        figure(latencyMs.p99),
        figure(perTransfer.serverCpuUs),
        figure(perTransfer.clientCpuUs),
      ]),
  };
}

export function openLoopTable({ replicas, systems }: Contest, perSecond: number): ResultTable {
  return {
    title: `${replicasText(replicas)}: open loop, ${count(perSecond)} single transfers a second`,
    head: ['system', 'rounds', 'p50 ms', 'p99 ms', 'p99.9 ms', 'servers us'],
    rows: systems.map(({ name, openLoops }) => {
      const loop = openLoops.find((one) => one.perSecond === perSecond)!;
      if (loop.latencyMs === null) return [name, 'too slow', NONE, NONE, NONE, NONE];
      const { p50, p99, p999 } = loop.latencyMs;
      return [name, `${loop.turns}`, ...[p50, p99, p999, loop.serverCpuUs!].map(figure)];
    }),
  };
}

export function spaceTable({ replicas, systems }: Contest): ResultTable {
  return {
    title: `${replicasText(replicas)}: disk, memory and idle CPU of a replica`,
    head: ['system', 'transfers', 'bytes on disk a transfer', 'memory MiB', 'idle, % of a core'],
    rows: systems.map(({ name, transfers, grownBytes, memoryMib, idleCores }) => [
      name,
      count(transfers),
      figure(grownBytes / transfers / replicas),
      memoryMib === null ? 'in the client' : figure(memoryMib / replicas),
      idleCores === null ? NONE : figure((100 * idleCores) / replicas),
    ]),
  };
}

/** Returns the table of Evenkeel's CPU time by thread, with a row for each workload. */
export function threadsTable({ replicas, results, systems, ...units }: Contest): ResultTable {
  const threads = ['logic', 'books', 'audit', 'flush', 'rest'] as const;
  const rows = results.flatMap(({ system, workload, threadsPerTransfer: used }) => {
    if (used === undefined || system !== systems[0]!.name) return [];
    const seals = systems[0]!.runs.flatMap((run) => (run.workload === workload && run.seal) || []);
    const figures = [
      ...threads.map((thread) => used[`${thread}Us`] / replicas),
      used.booksWrittenBytes / replicas,
      median(seals.map(({ seconds }) => seconds)),
      median(seals.map(({ serverCpuUs }) => serverCpuUs)) / 1e6 / replicas,
    ];
    return [[workload, ...figures.map(figure)]];
  });
  return {
    title: `${replicasText(replicas)}, ${unitsText(units)}: a replica of Evenkeel, by thread and transfer`,
    head: [
      'workload',
      ...threads.map((thread) => `${thread} us`),
      'bytes the books write',
      'a whole seal, s',
      'its CPU s',
    ],
    rows,
  };
}

/**
 * Returns a line for each system that says what its response guarantees, and which work it defers.
 */
export function promisesOf({ systems }: Contest): string[] {
  return systems.map((of) => `${of.name} (${of.version}): ${of.durable} ${of.deferred}`);
}

/** Formats a number with 3 significant digits, because no measurement is more precise. */
export function figure(value: number): string {
  return count(Number(value.toPrecision(3)));
}

function ratioText(ratio: MedianRange | null): string {
  if (ratio === null) return NONE;
  const text = (value: number) => (value < 10 ? value.toFixed(2) : figure(value));
  return `${text(ratio.median)} (${text(ratio.min)}-${text(ratio.max)})`;
}
