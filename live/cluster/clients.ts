import { type ClientEvent, type ClientOptions, EvenkeelClient } from '../../client/index.ts';
import type { GroupedOptions } from '../../client/options.ts';
import type { LocalCluster } from './local-cluster.ts';

type Settings = Omit<ClientOptions, 'addresses'>;

/**
 * Lists the addresses of all servers for a client that turns to the others only while server `id`
 * is away.
 */
export function addressesFrom({ servers }: Pick<LocalCluster, 'servers'>, id: number): string[] {
  const own = servers.filter((server) => server.id === id);
  const others = servers.filter((server) => server.id !== id);
  return [...own, ...others].map(({ address }) => address);
}

/**
 * Connects a client beside each server, which turns to the others only while that one is away. The
 * clients close when the cluster stops.
 */
export function clientsOf(cluster: LocalCluster, settings: Settings = {}): EvenkeelClient[] {
  const lists = cluster.servers.map(({ id }) => addressesFrom(cluster, id));
  return connect(cluster, lists, settings);
}

/**
 * Connects a client to each server that asks no other one. The clients close when the cluster
 * stops.
 */
export function loneClientsOf(cluster: LocalCluster, settings: Settings = {}): EvenkeelClient[] {
  const lists = cluster.servers.map(({ address }) => [address]);
  return connect(cluster, lists, settings);
}

/** Connects a client to each list of addresses. The clients close when the cluster stops. */
export function connect(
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

/** A client that can start anew, without a connection, as after the start of its process. */
export class RestartableClient {
  readonly addresses: readonly string[];
  readonly #settings: Settings;
  /** These have followed their cluster's successor. */
  readonly followers = new Set<EvenkeelClient>();
  onFollowed: () => void = () => {};
  readonly #all: EvenkeelClient[] = [];

  constructor(addresses: readonly string[], settings: Settings = {}) {
    this.addresses = addresses;
    this.#settings = settings;
    this.restart();
  }

  get current(): EvenkeelClient {
    return this.#all.at(-1)!;
  }

  /** The client from before still waits for its last answers. */
  restart(clusterId?: string): void {
    const onEvent = ({ kind }: ClientEvent): void => {
      if (kind !== 'succeeded') return;
      this.followers.add(client);
      this.onFollowed();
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
