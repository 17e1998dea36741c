import { type ClientEvent, type ClientOptions, EvenkeelClient } from '../../client/index.ts';
import type { GroupedOptions } from '../../client/options.ts';
import type { LocalCluster } from './local-cluster.ts';

type Settings = Omit<ClientOptions, 'addresses'>;

/**
 * Returns the addresses of all servers with server `id` first, for a client that prefers that
 * server and fails over to the others.
 */
export function addressesFrom({ servers }: Pick<LocalCluster, 'servers'>, id: number): string[] {
  const preferred = servers.filter((server) => server.id === id);
  const others = servers.filter((server) => server.id !== id);
  return [...preferred, ...others].map(({ address }) => address);
}

/**
 * Creates one client per server, which prefers that server and fails over to the others. The
 * clients close when the cluster stops.
 */
export function clientsOf(cluster: LocalCluster, settings: Settings = {}): EvenkeelClient[] {
  const lists = cluster.servers.map(({ id }) => addressesFrom(cluster, id));
  return connectClients(cluster, lists, settings);
}

/**
 * Creates one client per server, without failover to other servers. The clients close when the
 * cluster stops.
 */
export function pinnedClientsOf(cluster: LocalCluster, settings: Settings = {}): EvenkeelClient[] {
  const lists = cluster.servers.map(({ address }) => [address]);
  return connectClients(cluster, lists, settings);
}

/** Creates one client per list of addresses. The clients close when the cluster stops. */
export function connectClients(
  cluster: LocalCluster,
  lists: readonly GroupedOptions['addresses'][],
  settings: Settings,
): EvenkeelClient[] {
  const clients = lists.map((addresses) => new EvenkeelClient({ ...settings, addresses }));
  cluster.once('stopping', () => {
    for (const client of clients) client.close();
  });
  return clients;
}

/**
 * Holds a client that can be replaced by a new, unconnected one, to imitate a restart of the
 * application.
 */
export class RestartableClient {
  readonly addresses: readonly string[];
  readonly #settings: Settings;
  /**
   * The client instances that have switched to the new cluster that a surviving server founded
   * after a disaster.
   */
  readonly followers = new Set<EvenkeelClient>();
  onSwitched: () => void = () => {};
  readonly #all: EvenkeelClient[] = [];

  constructor(addresses: readonly string[], settings: Settings = {}) {
    this.addresses = addresses;
    this.#settings = settings;
    this.restart();
  }

  get current(): EvenkeelClient {
    return this.#all.at(-1)!;
  }

  /**
   * Replaces the current client by a new one. The previous client stays open for its outstanding
   * responses.
   */
  restart(clusterId?: string): void {
    const onEvent = ({ kind }: ClientEvent): void => {
      if (kind !== 'succeeded') return;
      this.followers.add(client);
      this.onSwitched();
    };
    const client = new EvenkeelClient({
      ...this.#settings,
      addresses: this.addresses,
      clusterId,
      onEvent,
    });
    this.#all.push(client);
  }

  close(): void {
    for (const client of this.#all) client.close();
  }
}
