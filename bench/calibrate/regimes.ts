import { mkdirSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { pinnedClientsOf } from '../../live/cluster/clients.ts';
import type { LocalCluster } from '../../live/cluster/local-cluster.ts';
import type { ControlStatus } from '../../server/node/process/control.ts';
import { type OnClusterOptions, onCluster } from '../on-cluster.ts';
import { type Load, loadAtRate, loadFully, openLoad, reuseLoad } from '../runner/load.ts';
import { type ThreadUsage, threadUsageBy, threadUsageOf } from '../threads.ts';
import type { CostSample } from './solve.ts';

/** One calibration scenario: a number of units and a kind of load. */
export interface Regime {
  readonly units: number;
  /** Transfers per request. */
  readonly batch: number;
  /** Offered load in transfers per second. `most` means as many as the cluster accepts. */
  readonly rate: number | 'most';
  /** Fraction of transfers that cross units. The default is 0. */
  readonly crossings?: number;
  /**
   * Index of the only server that gets requests. By default they are spread evenly over all
   * servers.
   */
  readonly gateway?: number;
}

/**
 * The calibration scenarios. Those with the same number of units share a cluster. With evenly
 * spread requests, a server's work as a gateway is proportional to the transfers that it applies,
 * so only the scenarios with cross-unit transfers or a single gateway let the fit separate these
 * two costs.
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

export interface CostSamples {
  readonly logic: CostSample[];
  readonly storage: CostSample[];
  readonly client: CostSample[];
}

export interface RegimeOptions extends Omit<OnClusterOptions, 'units'> {
  readonly seconds: number;
}

const ACCOUNTS = 10_000;
const WARM_UP_SECONDS = 3;
/**
 * Pause after a load, so that its background work is counted. An idle unit does its last write-back
 * within 1 s.
 */
const SETTLE_MS = 1_500;
const TICK_MS = 5;

/**
 * Runs every scenario in REGIMES, and returns samples of operation counts with the CPU time that
 * servers and clients spent on them.
 */
export async function measureRegimes(options: RegimeOptions): Promise<CostSamples> {
  const samples: CostSamples = { logic: [], storage: [], client: [] };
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
  samples: CostSamples,
): Promise<void> {
  const { progress, seconds, signal } = options;
  const dataDir = `${options.dataDir}/units-${units}`;
  mkdirSync(dataDir);
  return onCluster({ ...options, dataDir, units }, { zones: 3, drill: true }, async (cluster) => {
    const clients = pinnedClientsOf(cluster);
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
      const own = await reuseLoad(senders, { accounts: ACCOUNTS, crossings });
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
  samples: CostSamples,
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
    // The simulator counts each of the three steps of a cross-unit transfer as a transfer.
    const steps = transfers * (1 + 2 * (regime.crossings ?? 0));
    // Expected number of units that a request with random accounts touches.
    const parts = regime.units * (1 - (1 - 1 / regime.units) ** regime.batch);
    const used = threadUsageBy((field) => after.cpu[i]![field] - before.cpu[i]![field]);
    // The simulator models two threads, so garbage collection and log flushes count towards the
    // logic thread.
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

/** Applies the scenario's load for `seconds`, and returns the number of transfers booked. */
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

/**
 * Counts the peer frames, and their bytes, sent and received by the server that has index `i` and
 * id `id`.
 */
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
