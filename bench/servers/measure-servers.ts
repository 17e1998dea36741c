import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type ClusterShape, measureBusiest } from './busiest-thread.ts';
import { type Curve, growthChart } from './growth-chart.ts';

// CPU time of a cluster's busiest thread for each transfer, as the cluster grows. That thread bounds
// the rate where each server has a machine of its own:
//   node bench/servers/measure-servers.ts [CHART.svg]

const UNITS = 18;
const SERVERS = [3, 6, 9];
const LOADS = [
  { name: 'random pairs', crossings: null, colour: '#2f6fb3' },
  { name: '10 % crossings', crossings: 0.1, colour: '#c8682a' },
];

console.log('| Servers | Units | Full replica | Load | Logic, µs | Books, µs | Audit, µs |');
const [oneUnitUs] = await measure(
  { units: 1, servers: 3, hasFullReplica: true },
  LOADS.slice(0, 1),
);
const three = await measure({ units: UNITS, servers: 3, hasFullReplica: true });
const level = SERVERS.map((servers) => ({ servers, bound: 1 }));
const curves: Curve[] = [
  { name: 'one unit on three servers', colour: '#777', isDashed: false, points: level },
];
for (const hasFullReplica of [false, true]) {
  const times = [three];
  for (const servers of SERVERS.slice(1))
    times.push(await measure({ units: UNITS, servers, hasFullReplica }));
  for (const [load, { name, colour }] of LOADS.entries()) {
    const points = SERVERS.map((servers, i) => ({ servers, bound: oneUnitUs! / times[i]![load]! }));
    curves.push({
      name: hasFullReplica ? `${name}, full replica` : name,
      colour,
      isDashed: hasFullReplica,
      points,
    });
  }
}
for (const { name, points } of curves.slice(1)) {
  const bounds = points.map(({ bound }) => bound.toFixed(2)).join(', ');
  const gain = (points.at(-1)!.bound / points[0]!.bound).toFixed(2);
  console.log(
    `${name}: ${bounds} times one unit; nine servers carry ${gain} times as much as three`,
  );
}
if (process.argv[2] !== undefined) writeFileSync(process.argv[2], `${growthChart(curves)}\n`);

/** Prints a row for each load, and gives the time of the busiest thread in it. */
async function measure(shape: ClusterShape, loads = LOADS): Promise<number[]> {
  const { servers, units, hasFullReplica } = shape;
  const dataDir = mkdtempSync(join(tmpdir(), 'evenkeel-measure-'));
  const progress = (text: string): void => console.error(`${servers} servers: ${text}`);
  const options = { dataDir, progress, signal: new AbortController().signal };
  const shares = loads.map(({ crossings }) => crossings);
  const all = await measureBusiest(options, shape, shares).finally(() =>
    rmSync(dataDir, { recursive: true }),
  );
  return all.map(({ logicUs, booksUs, auditUs }, i) => {
    const times = [logicUs, booksUs, auditUs];
    const cells = [servers, units, hasFullReplica ? 'yes' : 'no', loads[i]!.name];
    console.log(`| ${[...cells, ...times.map((us) => us.toFixed(2))].join(' | ')} |`);
    return Math.max(...times);
  });
}
