import { once } from 'node:events';
import { chmodSync, mkdtempSync, rmSync } from 'node:fs';
import { availableParallelism, cpus, totalmem } from 'node:os';
import { resolve } from 'node:path';
import { accountsByUnit } from '../accounts.ts';
import { mustBeOnDisk, type OnClusterOptions } from '../on-cluster.ts';
import { inTurns } from '../runner/turns.ts';
import { Contender } from './contender.ts';
import { type Contest, contestOf, type PeersReport, type Plan, replicasText } from './report.ts';
import { startEvenkeel } from './systems/evenkeel.ts';
import { findPostgres } from './systems/postgres.ts';
import { startSqlite } from './systems/sqlite.ts';
import type { Site, Start, System } from './systems/system.ts';
import { findTigerBeetle } from './systems/tigerbeetle.ts';
import { Payments } from './workload.ts';

export interface PeersOptions extends Omit<OnClusterOptions, 'units' | 'onWait'> {
  readonly plan: Plan;
  /** The path of TigerBeetle's server. */
  readonly tigerbeetle: string | null;
  readonly postgres: boolean;
  readonly sqlite: boolean;
}

/** Lets Evenkeel and its peers take turns. Throws as soon as the books of one are wrong. */
export async function benchPeers(options: PeersOptions): Promise<PeersReport> {
  const { plan, dataDir, tigerbeetle } = options;
  mustBeOnDisk(dataDir);
  const areRunsAlike = plan.workloads.length === 1 && plan.rates.length === 0;
  const servers = [
    ...(tigerbeetle === null
      ? []
      : [await findTigerBeetle(tigerbeetle, areRunsAlike, options.signal)]),
    ...(options.postgres ? await findPostgres() : []),
  ];
  // PostgreSQL may run as another user, who must get through to a folder in this one.
  if (options.postgres) chmodSync(dataDir, 0o711);
  const contests: Contest[] = [];
  for (const replicas of plan.replicas) {
    const peers = options.sqlite && replicas === 1 ? [...servers, startSqlite] : servers;
    contests.push(
      await withSites(options, replicas, (newSite) => compete(options, peers, newSite)),
    );
  }
  const memoryGib = Math.round(totalmem() / 2 ** 30);
  const machine = `${availableParallelism()} cores of ${cpus()[0]?.model}, ${memoryGib} GiB, Node ${process.versions.node}`;
  return { machine, plan, contests };
}

async function compete(
  { plan, command, progress }: PeersOptions,
  peers: readonly Start[],
  newSite: () => Site,
): Promise<Contest> {
  const home = newSite();
  const tell = (text: string) => progress(`${replicasText(home.replicas)}, ${text}`);
  tell('starting servers');
  const evenkeel = await startEvenkeel(home, { units: plan.units, command });
  const ids = accountsByUnit(evenkeel.topology, plan.accounts / plan.units);
  const contenders: Contender[] = [];
  const enter = (system: System, site: Site) => {
    site.signal.throwIfAborted();
    tell(`warming up: ${system.name}`);
    const contender = new Contender(system, new Payments(ids, plan.crossings), plan, site);
    contenders.push(contender);
    return contender.warmUp();
  };
  await enter(evenkeel, home);
  for (const start of peers) {
    const site = newSite();
    await enter(await start(site), site);
  }
  const cases = contenders.map((one) => [one.system.name, () => one.takeTurn()] as const);
  await inTurns(
    { rounds: plan.turns, alternates: true, progress: tell },
    Object.fromEntries(cases),
  );
  const measured = contenders.map((contender) => contender.measured);
  return contestOf(
    home.replicas,
    measured.filter(({ runs }) => runs.length > 0),
  );
}

/** Gives `work` places for servers, and clears them however the work ends. */
async function withSites<T>(
  options: PeersOptions,
  replicas: 1 | 3,
  work: (newSite: () => Site) => Promise<T>,
): Promise<T> {
  const ending = new AbortController();
  const signal = AbortSignal.any([options.signal, ending.signal]);
  const stops: (() => unknown)[] = [];
  const newSite = (): Site => {
    signal.throwIfAborted();
    const folder = mkdtempSync(resolve(options.dataDir, 'system-'));
    stops.push(() => rmSync(folder, { recursive: true, force: true, maxRetries: 5 }));
    return {
      folder,
      replicas,
      signal,
      clients: options.plan.clients,
      defer: (stop) => stops.push(stop),
      fail: (error) => ending.abort(error),
    };
  };
  const aborted = once(signal, 'abort').then(() => Promise.reject(signal.reason as Error));
  try {
    return await Promise.race([work(newSite), aborted]);
  } finally {
    ending.abort();
    await stopAll(stops);
  }
}

/** Runs the last one first, and all of them even if one throws. */
async function stopAll(stops: (() => unknown)[]): Promise<void> {
  try {
    await stops.pop()?.();
  } finally {
    if (stops.length > 0) await stopAll(stops);
  }
}
