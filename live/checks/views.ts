import { setTimeout as sleep } from 'node:timers/promises';
import type { ClientOptions, EvenkeelClient, Topology, TopologyUnit } from '../../client/index.ts';
import { EvenkeelError } from '../../server/core/error.ts';
import { replicasOf } from '../../tools/cluster/unit-placements.ts';
import { pinnedClientsOf } from '../cluster/clients.ts';
import type { LocalCluster } from '../cluster/local-cluster.ts';
import type { LocalServer } from '../cluster/local-server.ts';

const CATCH_UP_MS_MAX = 60_000;
const POLL_MS = 25;

interface PolledServer {
  readonly local: LocalServer;
  readonly client: EvenkeelClient;
  /** The topology that the server last reported. Null before its first response. */
  view: Topology | null;
  /** Id of the process that reported `view`. Null before the first response. */
  pid: number | null;
  /**
   * The latest poll of this server. Polls are serialized, so that an older response can't overwrite
   * a newer one.
   */
  polling: Promise<void>;
}

/** A server, with the ids of the units that it leads. */
export interface ServerLeadership {
  readonly id: number;
  readonly zone: string;
  readonly leads: readonly number[];
}

/**
 * Polls each server of a local cluster for its view of the topology (roles, terms and log indexes),
 * and caches the latest response.
 */
export class ServerViews {
  readonly #cluster: LocalCluster;
  readonly #servers: readonly PolledServer[];
  readonly #onView: (view: Topology, pid: number) => void;
  #isStopping = false;

  /**
   * A server that does not answer within the clients' `timeouts` keeps its last view. `onView` is
   * called with every response.
   */
  constructor(
    cluster: LocalCluster,
    timeouts: Omit<ClientOptions, 'addresses'> = {},
    onView: (view: Topology, pid: number) => void = () => {},
  ) {
    this.#cluster = cluster;
    this.#onView = onView;
    cluster.once('stopping', () => {
      this.#isStopping = true;
    });
    const clients = pinnedClientsOf(cluster, timeouts);
    this.#servers = cluster.servers.map((local, i) => ({
      local,
      client: clients[i]!,
      view: null,
      pid: null,
      polling: Promise.resolve(),
    }));
  }

  /**
   * Polls every server in the background until the cluster stops, pausing for `everyMs` after each
   * response.
   */
  poll(everyMs: number): void {
    const poll = async (server: PolledServer) => {
      while (!this.#isStopping) {
        await this.#refresh(server);
        await sleep(everyMs);
      }
    };
    for (const server of this.#servers) void poll(server);
  }

  /** Polls every running server once, and returns the latest topology reported by each. */
  async refresh(): Promise<Topology[]> {
    await Promise.all(this.#servers.map((server) => this.#refresh(server)));
    return this.all;
  }

  /**
   * The latest topology reported by each running server process. Reports from ended processes are
   * omitted.
   */
  get all(): Topology[] {
    return this.#servers.flatMap(({ local, view, pid }) =>
      view !== null && local.pid === pid ? [view] : [],
    );
  }

  /**
   * Returns the id of the server that leads `unit`, or 0 if none does. If two claim to lead, the
   * higher term wins.
   */
  leaderOf(unit: number): number {
    let leader = 0;
    let latest = 0;
    for (const { serverId, units } of this.all) {
      const seen = units.find(({ id }) => id === unit);
      if (seen?.role !== 'leader' || seen.term <= latest) continue;
      leader = serverId;
      latest = seen.term;
    }
    return leader;
  }

  /** All servers with the units that they lead, those with the most units first. */
  get leading(): ServerLeadership[] {
    const units = Array.from({ length: this.#cluster.units }, (_, i) => i + 1);
    const leaders = units.map((unit) => this.leaderOf(unit));
    return this.#servers
      .map(({ local: { id, zone } }) => ({
        id,
        zone,
        leads: units.filter((_, i) => leaders[i] === id),
      }))
      .sort((a, b) => b.leads.length - a.leads.length || a.id - b.id);
  }

  /**
   * Resolves when all replicas of every unit have applied and written back the same log entry.
   * Returns the elapsed time in ms. Throws `not_level` after `withinMs`.
   */
  async untilCaughtUp(withinMs = CATCH_UP_MS_MAX): Promise<number> {
    const startMs = performance.now();
    for (;;) {
      const views = await this.refresh();
      this.throwIfStopped();
      const tookMs = performance.now() - startMs;
      if (views.length === this.#servers.length && areCaughtUp(views)) return tookMs;
      if (tookMs > withinMs) {
        const shown = JSON.stringify(views.map(({ zone, units }) => ({ zone, units })));
        const text = `the zones have not caught up after ${withinMs / 1_000} s: ${shown}`;
        throw new EvenkeelError('not_level', text);
      }
      await sleep(POLL_MS);
    }
  }

  /**
   * Throws if the cluster is stopping. Polling loops call it to end a wait that can't succeed and
   * would keep the process alive.
   */
  throwIfStopped(): void {
    if (this.#isStopping) throw new Error('the cluster is stopped');
  }

  #refresh(server: PolledServer): Promise<void> {
    const refresh = async () => {
      const { pid } = server.local;
      if (pid === null) return;
      const view = await server.client.topology().catch(() => null);
      if (view === null || server.local.pid !== pid) return;
      server.view = view;
      server.pid = pid;
      this.#onView(view, pid);
    };
    server.polling = server.polling.then(refresh);
    return server.polling;
  }
}

/**
 * Whether all replicas of every unit have committed, applied and written back the same log entry,
 * with equal execution digests.
 */
export function areCaughtUp(views: readonly Topology[]): boolean {
  return (views[0]?.units ?? []).every(({ id }) => {
    const replicas = replicasOf(views, id).map(({ unit }) => unit);
    const isCaughtUp = (unit: TopologyUnit) =>
      unit.appliedIndex === replicas[0]!.appliedIndex &&
      unit.commitIndex === unit.appliedIndex &&
      unit.executionDigest === replicas[0]!.executionDigest &&
      unit.booksIndex === unit.appliedIndex;
    return replicas.length > 0 && replicas.every(isCaughtUp);
  });
}
