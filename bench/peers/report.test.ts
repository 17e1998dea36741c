import { expect, it } from 'vitest';
import { threadUsageBy } from '../threads.ts';
import { contestOf, type SystemResults, spreadOf } from './report.ts';
import { openLoopTable, spaceTable, speedTable, threadsTable } from './tables.ts';

function measured(name: string, counts: readonly number[], settledSeconds: number): SystemResults {
  const runs = counts.map((transfers, i) => ({
    workload: 'batches' as const,
    inFlight: 8,
    transfers,
    seconds: 2,
    settledSeconds,
    latencyMs: { p50: 1 + i, p99: 10 + i, p999: 100 },
    serverCpuUs: 6_000,
    clientCpuUs: 600,
    ...(name === 'own' && {
      seal: { seconds: 1 + i, serverCpuUs: 6e6, share: 0.1 },
      threads: threadUsageBy((field) => (field === 'booksUs' ? 1_800 : 900)),
    }),
  }));
  const openLoops = [{ perSecond: 1_000, turns: 0, latencyMs: null, serverCpuUs: null }];
  const space = { transfers: 1_000, grownBytes: 750_000, memoryMib: 900, idleCores: 0.3 };
  return { name, version: '1', durable: '', deferred: '', runs, openLoops, ...space };
}

const CONTEST = contestOf(3, { units: 4 }, [
  measured('own', [100, 200, 600], 4),
  measured('peer', [50, 400, 150], 2),
]);

it('takes the median of an odd and of an even number of rounds', () => {
  expect(spreadOf([10, 2, 9])).toEqual({ median: 9, min: 2, max: 10 });
  expect(spreadOf([10, 2, 9, 3]).median).toBe(6);
});

it('takes ratios round by round, CPU of all replicas and bytes of one', () => {
  expect(speedTable(CONTEST, 'batches').rows.map((cells) => cells.join('|'))).toEqual([
    'own|8|100|-|50|-|2|11|20|2',
    'peer|8|75|2.00 (0.50-4.00)|75|1.00 (0.25-2.00)|2|11|30|3',
  ]);
  expect(spaceTable(CONTEST).rows[0]).toEqual(['own', '1,000', '250', '300', '10']);
});

it('gives the threads and the seal of one replica of Evenkeel', () => {
  expect(threadsTable(CONTEST).rows.map((cells) => cells.join('|'))).toEqual([
    'batches|1|2|1|1|1|1|2|2',
  ]);
});

it('gives no latency at a rate that a system never reached', () => {
  expect(openLoopTable(CONTEST, 1_000).rows[1]).toEqual(['peer', 'too slow', '-', '-', '-', '-']);
});
