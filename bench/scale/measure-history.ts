import { writeFileSync } from 'node:fs';
import { ServerViews } from '../../live/checks/views.ts';
import { clientsOf } from '../../live/cluster/clients.ts';
import type { LocalCluster } from '../../live/cluster/local-cluster.ts';
import { openBooks } from '../peers/books.ts';
import { sessionOf } from '../peers/systems/evenkeel.ts';
import { paymentsOn, spareLayoutOf } from '../peers/workload.ts';
import { BATCH_MAX, type Load, loadAtRate, loadCount } from '../runner/load.ts';
import { latencyOf, round, timed } from '../runner/timings.ts';
import { awaitIdle, NO_TIMED_SEALS } from '../settle.ts';
import { residentMib, serversCpuSeconds } from '../usage.ts';
import { DEFAULT_UNITS, onDefaultCluster } from './default-cluster.ts';
import { panelsChart, type Sample } from './panels.ts';

// Grows one server's history in ten steps, first with ascending and then with random transfer ids, and
// plots its rate, latency, memory and start time. A million transfers take about 150 MB in FOLDER:
//   node bench/scale/measure-history.ts FOLDER ACCOUNTS TRANSFERS CHART.svg

const [folder = '', accounts = '', transfers = '', chart = ''] = process.argv.slice(2);
const STEPS = 10;
const WAIT_MS_MAX = 600_000;
const LATENCY_LOAD = { perSecond: 1_000, seconds: 10 };
const HISTORY = 'million transfers';
const [RATE, P99, MEMORY, START] = [
  'thousand transfers/s',
  'p99 at 1,000/s, ms',
  'memory, MiB',
  'start, s',
] as const;

const series = new Map<string, Sample[]>();
for (const hasRandomIds of [false, true]) {
  const name = hasRandomIds ? 'random ids' : 'ascending ids';
  const samples: Sample[] = [];
  series.set(name, samples);
  const settings = { zones: 1, metrics: true, overrides: { audit: NO_TIMED_SEALS } } as const;
  await onDefaultCluster(folder, settings, async (cluster) => {
    // After a start, full batches of random ids queue while the filter of ids is filled.
    const clients = clientsOf(cluster, { retryWindowMs: WAIT_MS_MAX });
    const payments = paymentsOn(
      await clients[0]!.topology(),
      spareLayoutOf(DEFAULT_UNITS, Number(accounts)),
    );
    await openBooks(sessionOf(clients), payments);
    const views = new ServerViews(cluster);
    while (samples.length < STEPS) {
      const load = { clients, payments, batch: BATCH_MAX, hasRandomIds };
      samples.push(await measureStep(cluster, views, load));
      console.log(name, JSON.stringify(samples.at(-1)));
      writeFileSync(chart, panelsChart(series, HISTORY, [RATE, P99, MEMORY, START]));
    }
  });
}

/**
 * Takes a seal, restarts the server, and books one step of the history. Without the seal, the audit log
 * would replay the whole history at each start. The first half has a rate of its own, because the
 * server then loads its audit log, fills its filter of ids and warms up.
 */
async function measureStep(cluster: LocalCluster, views: ServerViews, load: Load): Promise<Sample> {
  const server = cluster.server(1);
  const half = Number(transfers) / STEPS / 2;
  const settledRate = async (): Promise<number> => {
    const { ms } = await timed(() => loadCount(load, half).then(() => awaitIdle(cluster, views)));
    return round(half / ms);
  };
  const seal = await timed(() => cluster.seal(WAIT_MS_MAX));
  await server.end();
  const start = await timed(() => cluster.restart(server.id));
  const rateAfterStart = await settledRate();
  const cpuBefore = serversCpuSeconds(cluster);
  const rate = await settledRate();
  const cpuSeconds = serversCpuSeconds(cluster) - cpuBefore;
  const { tookMs } = await loadAtRate(
    { ...load, batch: 1 },
    LATENCY_LOAD.perSecond,
    LATENCY_LOAD.seconds,
  );
  return {
    [HISTORY]: round(load.payments.count / 1e6),
    [RATE]: rate,
    [`${RATE} after a start`]: rateAfterStart,
    'CPU, µs': round((cpuSeconds * 1e6) / half),
    [P99]: latencyOf(tookMs).p99,
    [MEMORY]: Math.round(residentMib(server.pid!)),
    [START]: round(start.seconds),
    'seal, s': round(seal.seconds),
  };
}
