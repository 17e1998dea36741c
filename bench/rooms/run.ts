import { setTimeout as sleep } from 'node:timers/promises';
import type { EvenkeelClient } from '../../client/index.ts';
import { firstProblems, ResultChecks } from '../../live/checks/result-checks.ts';
import { ServerViews } from '../../live/checks/views.ts';
import { ZONES } from '../../live/cluster/cluster-plan.ts';
import { FURTHER_ZONES } from '../../live/cluster/joiner-plan.ts';
import type { LocalCluster } from '../../live/cluster/local-cluster.ts';
import type { LocalServer } from '../../live/cluster/local-server.ts';
import { until } from '../../live/until.ts';
import { isSettled, registryViewOf, unitPlacements } from '../../tools/cluster/unit-placements.ts';
import { type OnClusterOptions, onCluster } from '../on-cluster.ts';
import { RoomsAccounts } from './accounts.ts';
import { SteadyLoad } from './load.ts';
import { type LoadSpan, phaseOf, type RoomsReport, spanStatsOf } from './report.ts';
import { Stays } from './stays.ts';
import { phaseText } from './text.ts';

export interface RoomsOptions extends OnClusterOptions {
  readonly perSecond: number;
  /** Length of each of the three steady phases, in which no replica moves. */
  readonly restMs: number;
}

const POLL_MS = 100;
const SETTLE_MS_MAX = 300_000;
/** Initial load that belongs to no phase, during which V8 compiles the servers' hot code. */
const WARM_UP_MS = 3_000;

/**
 * Grows a cluster of real servers from three zones to five and shrinks it back, under load, and
 * then checks its books.
 */
export function benchRooms(options: RoomsOptions): Promise<RoomsReport> {
  return onCluster(options, { zones: 3, grows: true }, async (cluster, clients) => {
    const accounts = await RoomsAccounts.create(clients[0]!);
    // Further servers would start on their own machines, so their start is not measured.
    options.progress('starting two more servers, which wait to be added');
    const joiners = await cluster.startJoiners(FURTHER_ZONES);
    const views = new ServerViews(cluster);
    await until('the further servers', SETTLE_MS_MAX, async () => {
      return (await views.refresh()).length === cluster.servers.length;
    });
    const load = new SteadyLoad({ ...options, clients, accounts });
    cluster.once('stopping', () => void load.stop());
    const scenario = new Scenario(options, cluster, clients[0]!, views, load);
    const seen = await scenario.run(joiners);
    options.progress('comparing everything that was acknowledged, and the books of all replicas');
    const wrong = firstProblems([...load.failures, ...(await checked(cluster, accounts, load))]);
    return { ok: wrong.length === 0, ...seen, wrong };
  });
}

async function checked(cluster: LocalCluster, accounts: RoomsAccounts, { told }: SteadyLoad) {
  await new ServerViews(cluster).untilCaughtUp();
  const checks = new ResultChecks(cluster, told);
  const wrong = await checks.compare([...told.acknowledged.keys(), ...told.refused]);
  wrong.push(...(await checks.compareSums(accounts.ids)));
  await cluster.stop();
  return [...wrong, ...checks.checkFiles()];
}

class Scenario {
  readonly #options: RoomsOptions;
  readonly #cluster: LocalCluster;
  readonly #operator: EvenkeelClient;
  readonly #views: ServerViews;
  readonly #load: SteadyLoad;
  readonly #stays = new Stays();
  readonly #phases: (LoadSpan & { readonly name: string })[] = [];

  constructor(
    options: RoomsOptions,
    cluster: LocalCluster,
    operator: EvenkeelClient,
    views: ServerViews,
    load: SteadyLoad,
  ) {
    this.#options = options;
    this.#cluster = cluster;
    this.#operator = operator;
    this.#views = views;
    this.#load = load;
  }

  async run(joiners: readonly LocalServer[]): Promise<Omit<RoomsReport, 'ok' | 'wrong'>> {
    const { units, perSecond, restMs } = this.#options;
    const servers = this.#cluster.servers.map(({ id, zone }) => {
      const { city } = [...ZONES, ...FURTHER_ZONES].find(({ name }) => name === zone)!;
      return { id, zone, city };
    });
    await this.#rest(WARM_UP_MS);
    await this.#phase('three rooms', () => this.#rest(restMs));
    await this.#phase('to five', () => this.#grow(joiners));
    await this.#phase('five rooms', () => this.#rest(restMs));
    await this.#phase('back to three', () => this.#shrink(joiners));
    await this.#phase('three again', () => this.#rest(restMs));
    await this.#load.stop();
    const { sent, told, failures } = this.#load;
    const phases = this.#phases.map(({ name, ...span }) => phaseOf(name, span, sent));
    return {
      units,
      perSecond,
      servers,
      acknowledged: told.acknowledged.size,
      failed: failures.length,
      pauseMs: Math.max(...phases.map(({ pauseMs }) => pauseMs)),
      phases,
      timeline: spanStatsOf(phases.at(-1)!.toMs, sent),
      stays: this.#stays.all,
    };
  }

  async #phase(name: string, work: () => Promise<void>): Promise<void> {
    this.#options.progress(phaseText({ name }));
    const fromMs = this.#phases.at(-1)?.toMs ?? this.#load.nowMs;
    await work();
    this.#phases.push({ name, fromMs, toMs: this.#load.nowMs });
  }

  async #grow(joiners: readonly LocalServer[]): Promise<void> {
    // Once units have explicit placements, they stay where they are, and new servers join empty.
    await this.#balance();
    for (const zone of FURTHER_ZONES) await this.#operator.addZone(zone);
    for (const joiner of joiners) {
      await this.#change(() => this.#operator.addServer(joiner.member));
      await this.#watch(`server ${joiner.id}`, () => joiner.state === 'ready');
    }
    await this.#balance();
  }

  async #shrink(joiners: readonly LocalServer[]): Promise<void> {
    for (const { id } of joiners.toReversed()) {
      await this.#change(() => this.#operator.removeServers([id]));
      await this.#settled((holders) => !holders.includes(id));
      await this.#cluster.switchOff(id);
    }
    for (const { name } of FURTHER_ZONES) await this.#operator.removeZone(name);
    await this.#balance();
  }

  async #balance(): Promise<void> {
    const { moves } = await this.#change(() => this.#operator.balanceUnits({ apply: true }));
    await this.#settled((holders, unit) => {
      const goal = moves.find(({ unitId }) => unitId === unit)?.toServerIds ?? [];
      return goal.every((id) => holders.includes(id));
    });
  }

  /**
   * Runs a cluster change, and retries while it is refused for a transient reason, such as a
   * previous change in flight or a busy server that counts as unhealthy.
   */
  async #change<T>(change: () => Promise<T>): Promise<T> {
    const untilMs = performance.now() + SETTLE_MS_MAX;
    for (;;) {
      try {
        return await change();
      } catch (error) {
        const retries = /\b(change_in_flight|server_silent|no_room|quorum_at_risk):/.test(
          (error as Error).message,
        );
        if (!retries || performance.now() > untilMs) throw error;
        await this.#rest(POLL_MS);
      }
    }
  }

  #settled(isWanted: (servers: readonly number[], unit: number) => boolean): Promise<void> {
    return this.#watch('the units to reach their servers', () => {
      const views = this.#views.all;
      const members = registryViewOf(views).servers.map(({ id }) => id);
      return unitPlacements(views).every(
        (unit) => unit.isPlaced && isWanted(unit.servers, unit.id) && isSettled(unit, members),
      );
    });
  }

  #rest(forMs: number): Promise<void> {
    const untilMs = performance.now() + forMs;
    return this.#watch('the time to pass', () => performance.now() >= untilMs, Infinity);
  }

  async #watch(what: string, isDone: () => boolean, withinMs = SETTLE_MS_MAX): Promise<void> {
    await until(what, withinMs, async () => {
      await sleep(POLL_MS, null, { signal: this.#options.signal });
      this.#stays.record(await this.#views.refresh(), this.#load.nowMs);
      return isDone();
    });
  }
}
