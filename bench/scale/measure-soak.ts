import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { dateIn } from '../../bank/basics/dates.ts';
import { closeDay, openInstitution } from '../../bank/index.ts';
import type { LocalCluster } from '../../live/cluster/local-cluster.ts';
import { CUSTOMERS_WORKER } from '../../package/files.ts';
import { startTimed } from '../command.ts';
import type { CustomersTask } from '../day/customers-worker.ts';
import { fillLoans } from '../day/fill.ts';
import { charterOf } from '../day/plan.ts';
import { startWork } from '../day/work.ts';
import { withLoadThread } from '../runner/thread.ts';
import { failuresByReason, latencyOf } from '../runner/timings.ts';
import { residentMib } from '../usage.ts';
import { EVENKEEL, onDefaultCluster } from './default-cluster.ts';
import { panelsChart, type Sample } from './panels.ts';

// Runs a bank on three servers at an everyday rate, with a feed, and plots the servers' memory. Every
// five minutes it closes a business day and makes a backup:
//   node bench/scale/measure-soak.ts FOLDER MINUTES TRANSFERS_PER_SECOND CHART.svg

const [parent = '', minutes = '', perSecond = '', chart = ''] = process.argv.slice(2);
const PLAN = { borrowers: 20_000, due: 1_000, rounds: 13 };
const RATES = { readsPerSecondMax: 5_000, chargesPerSecondMax: 1_000 };
const DAY_MINUTES = 5;
const [TIME, MEMORY] = ['minutes', 'resident memory, MiB'] as const;

await onDefaultCluster(parent, { zones: 3, metrics: true }, async (cluster, [client], folder) => {
  const days = Math.ceil(Number(minutes) / DAY_MINUTES);
  const charter = charterOf(days, dateIn('UTC', Date.now()));
  const { institution } = await openInstitution(client!, charter);
  await fillLoans(institution, PLAN, () => {});
  const dayWork = startWork(cluster, charter.ledger, RATES);
  const ending = new AbortController();
  const run = (...args: string[]) =>
    startTimed([...EVENKEEL, ...args, '--servers', cluster.addresses.join()], ending.signal).ended;
  const runDays = async (): Promise<void> => {
    for (let day = institution.firstDay; day < institution.firstDay + days; day += 1) {
      const isOver = sleep(DAY_MINUTES * 60_000);
      await closeDay([institution], { day, withMissed: false, nowMs: Date.now() });
      await dayWork(() => {});
      await run('backup', join(folder, 'backup'));
      await isOver;
    }
  };
  const task: CustomersTask = {
    addresses: [cluster.addresses],
    ledger: charter.ledger,
    plan: PLAN,
    perSecond: Number(perSecond),
    crossings: 0,
  };
  // The feed ends only if it fails.
  const [, requests] = await withLoadThread(cluster, CUSTOMERS_WORKER, task, () =>
    Promise.race([
      Promise.all([runDays(), plotMemory(cluster)]),
      run('feed', join(folder, 'lake')),
    ]),
  ).finally(() => ending.abort());
  console.log('latency in ms', latencyOf(requests.tookMs), 'failures', failuresByReason(requests));
});

async function plotMemory({ servers }: LocalCluster): Promise<void> {
  const series = new Map(servers.map(({ id }) => [`server ${id}`, [] as Sample[]]));
  for (let minute = 1; minute <= Number(minutes); minute += 1) {
    await sleep(60_000);
    const mibs = servers.map(({ pid }) => Math.round(residentMib(pid!)));
    for (const [i, samples] of [...series.values()].entries())
      samples.push({ [TIME]: minute, [MEMORY]: mibs[i]! });
    console.log(`minute ${minute}: ${mibs.join(', ')} MiB`);
    writeFileSync(chart, panelsChart(series, TIME, [MEMORY]));
  }
}
