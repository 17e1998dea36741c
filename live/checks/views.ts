import { setTimeout as sleep } from 'node:timers/promises';
import type { ClientOptions, EvenkeelClient, Topology, TopologyUnit } from '../../client/index.ts';
import { EvenkeelError } from '../../server/core/error.ts';
import { copiesOf } from '../../tools/cluster/unit-places.ts';
import { loneClientsOf } from '../cluster/clients.ts';
import type { LocalCluster } from '../cluster/local-cluster.ts';
import type { LocalServer } from '../cluster/local-server.ts';

const LEVEL_MS_MAX = 60_000;
const POLL_MS = 25;

interface Viewed {
  readonly local: LocalServer;
  readonly client: EvenkeelClient;
  /** Null until the server has said how it stands. */
  view: Topology | null;
  /** This process gave the view. */
  pid: number | null;
  /** Looks at a server follow one another, or an older view could come last. */
  looking: Promise<void>;
}

/** A server with the units that it leads. */
export interface Leading {
  readonly id: number;
  readonly zone: string;
  readonly leads: readonly number[];
}

/** Asks the servers of a cluster how they stand, and keeps each one's last answer. */
export class Views {
  readonly #cluster: LocalCluster;
  readonly #servers: readonly Viewed[];
  readonly #onView: (view: Topology, pid: number) => void;
  #isStopping = false;

  /**
   * A server that does not answer within the `patience` keeps its last view. `onView` is told of
   * every answer.
   */
  constructor(
    cluster: LocalCluster,
    patience: Omit<ClientOptions, 'addresses'> = {},
    onView: (view: Topology, pid: number) => void = () => {},
  ) {
    this.#cluster = cluster;
    this.#onView = onView;
    cluster.once('stopping', () => {
      this.#isStopping = true;
    });
    const clients = loneClientsOf(cluster, patience);
    this.#servers = cluster.servers.map((local, i) => ({
      local,
      client: clients[i]!,
      view: null,
      pid: null,
      looking: Promise.resolve(),
    }));
  }

  /**
   * Asks each server again and again until the cluster stops, with this pause after each answer.
   */
  poll(everyMs: number): void {
    const poll = async (server: Viewed) => {
      while (!this.#isStopping) {
        await this.#look(server);
        await sleep(everyMs);
      }
    };
    for (const server of this.#servers) void poll(server);
  }

  /** Asks every server that has a process, and gives what `all` is then. */
  async look(): Promise<Topology[]> {
    await Promise.all(this.#servers.map((server) => this.#look(server)));
    return this.all;
  }

  /** Gives the last answers of all processes that run now. */
  get all(): Topology[] {
    return this.#servers.flatMap(({ local, view, pid }) =>
      view !== null && local.pid === pid ? [view] : [],
    );
  }

  /**
   * Finds the server that leads a unit: of two that believe to, the one of the later term. 0 stands
   * for none.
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

  /** Lists every server, those that lead most units first. */
  get leading(): Leading[] {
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
   * Comes back when all servers stand at the same entry of every unit, in memory and in their
   * books. Gives the time that this took, in ms.
   */
  async untilLevel(withinMs = LEVEL_MS_MAX): Promise<number> {
    const startMs = performance.now();
    for (;;) {
      const views = await this.look();
      this.throwIfStopped();
      const tookMs = performance.now() - startMs;
      if (views.length === this.#servers.length && areLevel(views)) return tookMs;
      if (tookMs > withinMs) {
        const shown = JSON.stringify(views.map(({ zone, units }) => ({ zone, units })));
        const text = `the zones have not caught up after ${withinMs / 1_000} s: ${shown}`;
        throw new EvenkeelError('not_level', text);
      }
      await sleep(POLL_MS);
    }
  }

  /** Ends a wait that can no longer succeed, and that would keep the process from exiting. */
  throwIfStopped(): void {
    if (this.#isStopping) throw new Error('the cluster is stopped');
  }

  #look(server: Viewed): Promise<void> {
    const look = async () => {
      const { pid } = server.local;
      if (pid === null) return;
      const view = await server.client.topology().catch(() => null);
      if (view === null || server.local.pid !== pid) return;
      server.view = view;
      server.pid = pid;
      this.#onView(view, pid);
    };
    server.looking = server.looking.then(look);
    return server.looking;
  }
}

/** True if all copies of every unit stand at the same entry, in memory and in their books. */
export function areLevel(views: readonly Topology[]): boolean {
  return (views[0]?.units ?? []).every(({ id }) => {
    const copies = copiesOf(views, id).map(({ unit }) => unit);
    const isLevel = (unit: TopologyUnit) =>
      unit.appliedIndex === copies[0]!.appliedIndex &&
      unit.commitIndex === unit.appliedIndex &&
      unit.executionDigest === copies[0]!.executionDigest &&
      unit.booksIndex === unit.appliedIndex;
    return copies.length > 0 && copies.every(isLevel);
  });
}
