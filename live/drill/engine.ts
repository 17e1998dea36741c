import type { ClientOptions } from '../../client/index.ts';
import type { Topology } from '../../server/core/topology.ts';
import type { Finding } from '../../sim/check/checker.ts';
import {
  type CheckResult,
  LIVENESS,
  oneLeader,
  SafetyWatch,
  termsMonotonic,
} from '../../sim/check/index.ts';
import { farServerOf, rolesOf } from '../../sim/drills/roles.ts';
import { type ClusterSpec, clusterOf } from '../../sim/plan/cluster.ts';
import { pairsOfZones, roundTripOf } from '../../sim/world/topologies.ts';
import { ServerViews } from '../checks/views.ts';
import { clientsOf } from '../cluster/clients.ts';
import type { LocalCluster } from '../cluster/local-cluster.ts';
import type { LocalServer } from '../cluster/local-server.ts';
import { type WithClusterOptions, withCluster } from '../cluster/with-cluster.ts';
import { LiveFaults } from './faults.ts';
import { watchView } from './leadership.ts';
import { LiveLoad, type LoadSetup } from './load.ts';
import { LiveDrainer } from './operator.ts';
import { LivePromotion } from './promotion.ts';

export const NO_SERVER_BREAKS = 'no server breaks';

/** The part of a drill plan that describes the cluster, the accounts and the clients. */
export interface DrillSetup extends LoadSetup, ClusterSpec {
  /** Options, such as timeouts, of the clients that poll the servers' state. */
  readonly pollOptions?: Omit<ClientOptions, 'addresses'>;
}

export type EngineOptions = Pick<WithClusterOptions, 'dataDir' | 'command' | 'signal' | 'onWait'>;

/**
 * Starts a local cluster of real servers, runs `work` with a drill engine for it, and stops the
 * servers however `work` ends.
 */
export function withEngine<T>(
  setup: DrillSetup,
  options: EngineOptions,
  work: (engine: DrillEngine) => Promise<T>,
): Promise<T> {
  const { zones, servers, roundTrips, consensus, copies = servers.length } = clusterOf(setup);
  const links = pairsOfZones(zones).map(([a, b]) => {
    const { ms, jitterMs = 0 } = roundTripOf(roundTrips, a, b);
    return { from: a.name, to: b.name, bothWays: true, delayMs: ms / 2, jitterMs };
  });
  const cluster: WithClusterOptions = {
    ...options,
    units: setup.units,
    spareUnits: setup.spareUnits ?? 0,
    zones: 3,
    layout: { zones, servers },
    overrides: { links, copies: copies === 5 ? 5 : 3, ...(consensus && { consensus }) },
    drill: true,
  };
  return withCluster(cluster, async (created) => {
    const engine = new DrillEngine(setup, created, [...options.command.slice(0, -1), 'promote']);
    await created.start();
    return work(engine);
  });
}

/**
 * Holds the load generator, the fault injector and the findings of a drill on real processes.
 * `drill live` runs one timed plan on it, and `bench failover` runs a series of rounds.
 */
export class DrillEngine {
  readonly setup: DrillSetup;
  /** The placement of units and leaders that is expected when no fault is active. */
  readonly resting: Topology;
  readonly cluster: LocalCluster;
  readonly views: ServerViews;
  readonly load: LiveLoad;
  readonly operator: LiveDrainer;
  readonly faults: LiveFaults;
  readonly promotion: LivePromotion;
  readonly findings: Finding[] = [];
  readonly checksMade: Record<string, number> = {};
  readonly #watch = new SafetyWatch();
  #startMs = performance.now();

  constructor(setup: DrillSetup, cluster: LocalCluster, promoteCommand: readonly string[]) {
    const client = clientsOf(cluster)[0]!;
    const nowMs = () => this.nowMs();
    const { topology, farCity } = rolesOf(setup);
    this.resting = topology;
    this.setup = setup;
    this.cluster = cluster;
    this.views = new ServerViews(cluster, setup.pollOptions, (view, pid) => {
      // A promoted server's terms and commit indexes belong to a new cluster, and can't be
      // compared.
      if (view.serverId !== this.promotion.successor?.id) watchView(this.#watch, view, pid);
    });
    this.load = new LiveLoad(cluster, setup, client, nowMs);
    this.operator = new LiveDrainer(client);
    this.promotion = new LivePromotion({
      cluster,
      farServer: farServerOf(topology, farCity)!,
      command: promoteCommand,
      nowMs,
      onPromoted: (promised) => {
        this.load.onPromoted(promised);
        return this.faults.setLinks();
      },
      // Emulated partitions separate only servers, so the remote city's client may have failed over
      // to the first city.
      onServing: ({ id }) => this.load.restartClients([id]),
    });
    this.faults = new LiveFaults({
      promotion: this.promotion,
      topology,
      cluster,
      views: this.views,
      operator: this.operator,
      nowMs,
      onFailure: (text) => this.findings.push({ check: LIVENESS, text }),
      restartClients: (servers) => this.load.restartClients(servers),
    });
    cluster.once('stopping', () => {
      this.operator.close();
      this.load.close();
    });
    cluster.on('exit', ({ id, isExpected, code, signal }) => {
      const how = signal ?? `code ${code}`;
      if (isExpected || this.promotion.explainsExitOf(cluster.server(id))) return;
      this.findings.push({ check: NO_SERVER_BREAKS, text: `server ${id}: ${how}` });
    });
  }

  /**
   * The servers that currently form the cluster. That is all of them, unless a disaster failover
   * has made one surviving server a new cluster of its own.
   */
  get members(): readonly LocalServer[] {
    const { successor } = this.promotion;
    return successor === null ? this.cluster.servers : [successor];
  }

  /**
   * After a surviving server has founded a new cluster in a disaster failover, the number of the
   * old cluster's servers that have not yet stopped for good.
   */
  get unfenced(): number {
    const { members } = this;
    return this.cluster.servers.filter((one) => !members.includes(one) && !one.isSuperseded).length;
  }

  /** Returns the time since the last `resetClock`. Requests and faults are timed by this clock. */
  nowMs(): number {
    return performance.now() - this.#startMs;
  }

  resetClock(): void {
    this.#startMs = performance.now();
  }

  /**
   * Checks the states that servers have reported so far: at most one leader per term, and no term
   * or commit index that goes backwards.
   */
  checkReported(): void {
    for (const checker of [oneLeader, termsMonotonic])
      this.recordCheck(checker.name, checker.check({ watch: this.#watch }));
  }

  /**
   * Records the result of the check `name`: its findings, and the number of comparisons that it
   * made.
   */
  recordCheck(name: string, { findings, checked: recordCheck }: CheckResult): void {
    this.findings.push(...findings);
    this.checksMade[name] = recordCheck;
  }
}
