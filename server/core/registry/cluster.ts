import { UNKNOWN_ZONE } from '../../../consensus/quorum.ts';
import type { ServerId } from '../../../consensus/types.ts';
import { isRemote, type ServerSite, type SiteOf, sitesOf, type Topology } from '../topology.ts';
import type { RegistryState } from './state.ts';

/**
 * The cluster's topology as this server knows it: from the replicated metadata (registry), or from
 * the configuration until that has one.
 */
export class Cluster {
  readonly #self: ServerId;
  readonly #configured: Topology;
  readonly #registry: RegistryState;
  #servers: Topology['servers'] = [];
  #peers: readonly ServerId[] = [];
  /** Interned names of zones and cities. Consensus identifies each by its index in this list. */
  readonly #names: string[] = [];

  constructor(self: ServerId, configured: Topology, registry: RegistryState) {
    this.#self = self;
    this.#configured = configured;
    this.#registry = registry;
  }

  get topology(): Topology {
    return this.#registry.topology ?? this.#configured;
  }

  /**
   * All servers except this one. The array keeps its identity as long as the servers don't change.
   */
  get peers(): readonly ServerId[] {
    const { servers } = this.topology;
    if (servers !== this.#servers) {
      this.#servers = servers;
      this.#peers = servers.map(({ id }) => id).filter((id) => id !== this.#self);
    }
    return this.#peers;
  }

  readonly siteOf: SiteOf = (server) =>
    this.#registry.topology === null
      ? sitesOf(this.#configured)(server)
      : this.#registry.siteOf(server);

  /**
   * Returns the number of a server's zone, for consensus, or UNKNOWN_ZONE. A leader whose cluster
   * metadata lags may have a voter that it doesn't know, which then never counts as a second zone
   * for a commit.
   */
  zoneOf(server: ServerId): number {
    return this.#numberOf('zone', server);
  }

  cityOf(server: ServerId): number {
    return this.#numberOf('city', server);
  }

  isRemote(server: ServerId): boolean {
    return isRemote(this.topology, server);
  }

  #numberOf(what: keyof ServerSite, server: ServerId): number {
    const name = this.siteOf(server)?.[what];
    if (name === undefined) return UNKNOWN_ZONE;
    const index = this.#names.indexOf(name);
    return index >= 0 ? index : this.#names.push(name) - 1;
  }
}
