import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type ClusterShape, measureBusiest } from './busiest-thread.ts';
import { type Curve, growthChart } from './growth-chart.ts';

// Measures the CPU time per transfer of a cluster's busiest thread, as the cluster grows. That
// thread bounds the throughput when each server has its own machine:
//   node bench/servers/measure-servers.ts [CHART.svg]

const ONE_UNIT = { units: 1, servers: 3 };
const THREE = { units: 18, servers: 3 };
const LOADS = [
  { name: '10 % crossings', crossings: 0.1, colour: '#c8682a' },
  { name: 'random pairs', crossings: null, colour: '#2f6fb3' },
];
const TRIALS = [false, true].flatMap((hasFullReplica) =>
  LOADS.map((load) => ({ ...load, hasFullReplica })),
);

console.log('| Servers | Units | Full replica | Load | Logic, µs | Books, µs | Audit, µs |');
// Twelve servers run at a time, and take about 11 GiB of memory.
const withNine = await measure([{ ...THREE, servers: 9 }]);
const withSix = await measure([{ ...THREE, servers: 6 }, ONE_UNIT]);
const pointsOf = (bounds: number[]): Curve['points'] =>
  bounds.map((bound, i) => ({ servers: 3 * (i + 1), bound }));
const curves: Curve[] = [
  {
    name: 'one unit on three servers',
    colour: '#777',
    isDashed: false,
    points: pointsOf([1, 1, 1]),
  },
];
for (const [trial, { name: load, colour, hasFullReplica }] of TRIALS.entries()) {
  const name = hasFullReplica ? `${load}, full replica` : load;
  // A full replica makes no difference on three servers, so average both trials of a load.
  const same = withSix.filter((_, other) => TRIALS[other]!.name === load);
  const oneUnit = same.reduce((sum, gains) => sum + gains[1]!, 0) / same.length;
  const gains = [1, withSix[trial]![0]!, withNine[trial]![0]!];
  const bounds = gains.map((gain) => gain / oneUnit);
  curves.push({ name, colour, isDashed: hasFullReplica, points: pointsOf(bounds) });
  const shown = bounds.map((bound) => bound.toFixed(2)).join(', ');
  console.log(
    `${name}: ${shown} times one unit; nine servers carry ${gains[2]!.toFixed(2)} times as much as three`,
  );
}
if (process.argv[2] !== undefined) writeFileSync(process.argv[2], `${growthChart(curves)}\n`);

/**
 * Runs the clusters `others` beside the three-server cluster THREE. Returns, by trial and cluster,
 * the throughput bound as a multiple of THREE's.
 */
async function measure(others: readonly ClusterShape[]): Promise<number[][]> {
  const shapes = [THREE, ...others];
  const dataDir = mkdtempSync(join(tmpdir(), 'evenkeel-measure-'));
  const options = { dataDir, progress: console.error, signal: new AbortController().signal };
  const all = await measureBusiest(options, shapes, TRIALS).finally(() =>
    rmSync(dataDir, { recursive: true }),
  );
  return TRIALS.map(({ name, hasFullReplica }, trial) => {
    const [threeUs, ...othersUs] = shapes.map(({ servers, units }, shape) => {
      const { logicUs, booksUs, auditUs } = all[trial]![shape]!;
      const times = [logicUs, booksUs, auditUs];
      const cells = [servers, units, hasFullReplica ? 'yes' : 'no', name];
      console.log(`| ${[...cells, ...times.map((us) => us.toFixed(2))].join(' | ')} |`);
      return Math.max(...times);
    });
    return othersUs.map((us) => threeUs! / us);
  });
}
