import { mkdirSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { loneClientsOf } from '../../live/cluster/clients.ts';
import type { LocalCluster } from '../../live/cluster/local-cluster.ts';
import type { ControlStatus } from '../../server/node/process/control.ts';
import { type OnClusterOptions, onCluster } from '../on-cluster.ts';
import { knownLoad, type Load, loadAtRate, loadFully, openLoad } from '../runner/load.ts';
import { type ThreadUsage, threadUsageBy, threadUsageOf } from '../threads.ts';
import type { Sample } from './solve.ts';

/** A cluster of so many units under one kind of load. */
export interface Regime {
  readonly units: number;
  /** How many transfers a request has. */
  readonly batch: number;
  /** How many transfers a second are asked for; `most` means as many as the cluster takes. */
  readonly rate: number | 'most';
  /** This share of transfers goes between units. By default none does. */
  readonly crossings?: number;
  /** Only the server at this index gets requests. By default all get the same. */
  readonly gateway?: number;
}

/**
 * Regimes with the same number of units stand together, so that a cluster is started once for each
 * number. Where all gateways get the same, a server's transfers as a gateway are a fixed multiple of
 * those that it applies. Only the regimes with crossings, or with one gateway, tell these costs apart.
 */
export const REGIMES: readonly Regime[] = [
  { units: 4, batch: 1, rate: 0 },
  { units: 4, batch: 1, rate: 500 },
  { units: 4, batch: 1, rate: 2_000 },
  { units: 4, batch: 1, rate: 6_000 },
  { units: 4, batch: 1, rate: 'most' },
  { units: 4, batch: 20, rate: 4_000 },
  { units: 4, batch: 500, rate: 20_000 },
  { units: 4, batch: 8_190, rate: 'most' },
  { units: 4, batch: 8_190, rate: 'most', gateway: 2 },
  { units: 4, batch: 8_190, rate: 'most', crossings: 0.75 },
  { units: 4, batch: 8_190, rate: 'most', crossings: 0.75, gateway: 0 },
  { units: 4, batch: 500, rate: 'most', crossings: 0.75, gateway: 2 },
  { units: 1, batch: 1, rate: 3_000 },
  { units: 1, batch: 1, rate: 'most' },
  { units: 24, batch: 1, rate: 0 },
  { units: 24, batch: 1, rate: 3_000 },
];

export interface Samples {
  readonly logic: Sample[];
  readonly storage: Sample[];
  readonly client: Sample[];
}

export interface RegimeOptions extends Omit<OnClusterOptions, 'units'> {
  readonly seconds: number;
}

const ACCOUNTS = 10_000;
const WARM_UP_SECONDS = 3;
/** The books of a unit that has fallen idle get their last fold within a second. */
const SETTLE_MS = 1_500;
const TICK_MS = 5;

/**
 * Measures what servers and clients do, and what that costs them, under one load after the other.
 */
export async function measureRegimes(options: RegimeOptions): Promise<Samples> {
  const samples: Samples = { logic: [], storage: [], client: [] };
  for (const units of new Set(REGIMES.map((regime) => regime.units))) {
    const regimes = REGIMES.filter((regime) => regime.units === units);
    await measureAll(units, regimes, options, samples);
  }
  return samples;
}

function measureAll(
  units: number,
  regimes: readonly Regime[],
  options: RegimeOptions,
  samples: Samples,
): Promise<void> {
  const { progress, seconds, signal } = options;
  const dataDir = `${options.dataDir}/units-${units}`;
  mkdirSync(dataDir);
  return onCluster({ ...options, dataDir, units }, { zones: 3, drill: true }, async (cluster) => {
    const clients = loneClientsOf(cluster);
    const mostCrossings = Math.max(...regimes.map(({ crossings = 0 }) => crossings));
    const load = await openLoad(clients, { accounts: ACCOUNTS, crossings: mostCrossings });
    for (const batch of new Set(regimes.map((regime) => regime.batch))) {
      progress(`${units} units: warming up with ${batch} a request`);
      await loadFully({ ...load, batch }, WARM_UP_SECONDS);
      await sleep(SETTLE_MS);
    }
    for (const regime of regimes) {
      signal.throwIfAborted();
      progress(`${units} units, ${regime.batch} a request, ${regime.rate} transfers/s`);
      const { gateway, crossings = 0 } = regime;
      const senders = gateway === undefined ? clients : [clients[gateway]!];
      const own = await knownLoad(senders, { accounts: ACCOUNTS, crossings });
      await measure(cluster, regime, () => book(regime, own, seconds), samples);
    }
  });
}

interface Snapshot {
  readonly atMs: number;
  readonly statuses: readonly ControlStatus[];
  readonly cpu: readonly ThreadUsage[];
  readonly clientUs: number;
}

async function snapshot(cluster: LocalCluster): Promise<Snapshot> {
  const statuses = await cluster.statuses();
  const { user, system } = process.cpuUsage();
  return {
    atMs: performance.now(),
    statuses,
    cpu: cluster.servers.map(({ pid }) => threadUsageOf([pid!])),
    clientUs: user + system,
  };
}

async function measure(
  cluster: LocalCluster,
  regime: Regime,
  load: () => Promise<number>,
  samples: Samples,
): Promise<void> {
  const before = await snapshot(cluster);
  const transfers = await load();
  const loaded = await snapshot(cluster);
  await sleep(SETTLE_MS);
  const after = await snapshot(cluster);
  if (transfers > 0) {
    const counts = { requestUs: transfers / regime.batch, transferUs: transfers };
    samples.client.push({ counts, us: loaded.clientUs - before.clientUs });
  }
  const { servers } = cluster;
  for (const [i, { id }] of servers.entries()) {
    const work = workOf(i, id, before, after, servers.length);
    const led = before.statuses[i]!.work.units.filter(({ leads }) => leads).length / regime.units;
    const requests = transfers / regime.batch;
    const asGateway =
      regime.gateway === undefined ? 1 / servers.length : Number(regime.gateway === i);
    // The simulator counts each of a crossing's three steps as a transfer.
    const steps = transfers * (1 + 2 * (regime.crossings ?? 0));
    // A request of random accounts meets so many units.
    const parts = regime.units * (1 - (1 - 1 / regime.units) ** regime.batch);
    const used = threadUsageBy((field) => after.cpu[i]![field] - before.cpu[i]![field]);
    // The simulator has two threads: the collector and the flushes count with the logic.
    samples.logic.push({
      us: used.logicUs + used.flushUs + used.restUs,
      counts: {
        ...work.logic,
        requestUs: requests * asGateway,
        requestTransferUs: transfers * asGateway,
        leaderPartUs: requests * parts * led,
        leaderTransferUs: steps * led,
        followerTransferUs: steps * (1 - led),
      },
    });
    samples.storage.push({ us: used.booksUs + used.auditUs, counts: work.storage });
  }
}

/** Returns the number of transfers that were booked. */
async function book({ rate, batch }: Regime, load: Load, seconds: number): Promise<number> {
  if (rate === 'most') return (await loadFully({ ...load, batch }, seconds)).answered;
  if (rate > 0) return (await loadAtRate({ ...load, batch }, rate, seconds)).tookMs.length * batch;
  await sleep(seconds * 1_000);
  return 0;
}

function workOf(i: number, id: number, before: Snapshot, after: Snapshot, servers: number) {
  const [from, to] = [before.statuses, after.statuses];
  const frames = framesOf(to, i, id);
  const framesBefore = framesOf(from, i, id);
  const [done, doneBefore] = [to[i]!.work, from[i]!.work];
  const ticks = (after.atMs - before.atMs) / TICK_MS;
  const entries = done.units.reduce(
    (sum, { commitIndex }, unit) => sum + commitIndex - doneBefore.units[unit]!.commitIndex,
    0,
  );
  if (to.length !== servers) throw new Error('a server died under load');
  return {
    logic: {
      turnUs: done.turns - doneBefore.turns,
      tickUnitUs: ticks * done.units.length,
      frameUs: frames.count - framesBefore.count,
      frameKibUs: (frames.bytes - framesBefore.bytes) / 1_024,
      entryUs: entries,
      flushUs: done.flushes - doneBefore.flushes,
    },
    storage: {
      commitUs: done.commits - doneBefore.commits,
      rowKibUs: (done.committedBytes - doneBefore.committedBytes) / 1_024,
    },
  };
}

/** Counts the frames that a server has sent, and those that others have sent to it. */
function framesOf(statuses: readonly ControlStatus[], i: number, id: number) {
  let count = 0;
  let bytes = 0;
  for (const [from, { peers }] of statuses.entries()) {
    for (const peer of peers) {
      if (from !== i && peer.id !== id) continue;
      for (const lane of peer.lanes) {
        count += lane.frames;
        bytes += lane.frameBytes;
      }
    }
  }
  return { count, bytes };
}
