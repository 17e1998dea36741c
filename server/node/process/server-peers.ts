import type { ServerId } from '../../../consensus/types.ts';
import { EvenkeelError } from '../../core/error.ts';
import type { LogLine } from '../../core/log-line.ts';
import type { PeerMessage } from '../../core/peers/messages.ts';
import type { Release } from '../../core/release.ts';
import type { Server } from '../../core/server/server.ts';
import type { Topology } from '../../core/topology.ts';
import type { ServerConfig } from '../../system/config/config.ts';
import type { DataFolder } from '../../system/files/data-folder.ts';
import { isSilent, linkOf } from '../../system/net/emulation.ts';
import type { ServerTls } from '../../system/tls/server-tls.ts';
import { type HelloRefusal, otherDiskRefusal, type PeerHello } from '../peers/handshake.ts';
import { KnownDisks } from '../peers/known-disks.ts';
import { KnownLogs } from '../peers/known-logs.ts';
import { PeerLinks } from '../peers/links.ts';
import { deliverNotice } from '../promotion/deliver-notice.ts';
import { type FenceOptions, PromotionFence } from '../promotion/fence.ts';
import { NoticeSender } from '../promotion/notice-sender.ts';
import { type NamedServer, namedServers, peersAmong } from './members.ts';
import { RemovedServers } from './removed-servers.ts';

export interface ServerPeersOptions {
  readonly config: ServerConfig;
  readonly release: Release;
  readonly folder: DataFolder;
  readonly tls: ServerTls | null;
  readonly epoch: number;
  readonly log: LogLine;
  /**
   * Returns the server core. It is a getter because the core sends messages while it opens, and so
   * is created after the links.
   */
  readonly core: () => Server;
  /** Runs a call into the server core, and schedules an iteration to process its effects. */
  readonly input: (run: () => void) => void;
  readonly receive: (from: ServerId, message: PeerMessage) => void;
  readonly fatal: (error: Error) => void;
  readonly onSuperseded: FenceOptions['onSuperseded'];
}

/**
 * Manages a server's links to the other members. It follows the cluster registry's membership, and
 * shuts out peers that were removed, have lost data, or belong to a superseded cluster.
 */
export class ServerPeers {
  readonly links: PeerLinks;
  readonly fence: PromotionFence;
  readonly #options: ServerPeersOptions;
  readonly #removed = new RemovedServers();
  readonly #knownLogs: KnownLogs;
  readonly #notices: NoticeSender;
  #knownTopology: Topology | null = null;
  #members: readonly NamedServer[];

  /**
   * Number of files found corrupt at startup, among those in which this server remembers its peers'
   * disk ids and log positions.
   */
  corruptions = 0;
  readonly #logCorruption: LogLine = (...line) => {
    this.corruptions += 1;
    this.#options.log(...line);
  };

  constructor(options: ServerPeersOptions) {
    this.#options = options;
    this.#members = namedServers(options.config, null);
    this.#knownLogs = new KnownLogs(options.folder.path, this.#logCorruption);
    this.#notices = new NoticeSender(
      (address, notice) => deliverNotice(address, notice, options.tls),
      options.log,
    );
    const { config, core } = options;
    this.fence = new PromotionFence({
      ...options,
      predecessors: () => core().registry.formers,
      // A replica whose books couldn't be loaded may have retired all keys but the newest.
      keyGeneration: () =>
        Math.max(
          0,
          ...core().units.map(({ machine, group }) =>
            group.isHalted && !machine.initialised ? Infinity : machine.keyGeneration,
          ),
        ),
      peerAddresses: () => peersAmong(this.#members, config.server).map(({ address }) => address),
    });
    this.links = this.#createLinks();
  }

  get members(): readonly NamedServer[] {
    return this.#members;
  }

  /**
   * Adds links to the servers that are new in the cluster registry. A removed server stays
   * connected until another takes its address, because it may not know of its removal yet.
   */
  followRegistry(): void {
    const { config, core } = this.#options;
    const { topology } = core().registry;
    if (topology === this.#knownTopology) return;
    this.#knownTopology = topology;
    this.#members = namedServers(config, topology);
    for (const peer of peersAmong(this.#members, config.server)) this.links.add(peer);
    const addresses = this.#members.map(({ peerAddress }) => peerAddress);
    for (const id of topology?.removed ?? []) this.links.retire(id, addresses);
  }

  /**
   * Periodic upkeep, to be called every few seconds: saves the peers' log positions, notifies the
   * servers of superseded clusters, and updates which removed servers are ignored.
   */
  poll(): void {
    void this.recordLogs();
    this.notifyPredecessors();
    // Without TLS, ignoring a removed server is pointless, because it could claim any other id.
    if (this.#options.tls === null) return;
    const { registry, units } = this.#options.core();
    const groups = [registry, ...units].map(({ group }) => group);
    const { removed = [], layout } = registry.topology ?? {};
    this.#removed.update(removed, groups, layout?.placements ?? []);
  }

  notifyPredecessors(): void {
    // A predecessor cluster's servers are in no zone of this one, so only the emulated network's
    // `*` rules apply to them.
    const { server: id, zone } = this.#options.config;
    if (isSilent(linkOf(this.links.links, { id, zone }, { id: 0, zone: '' }))) return;
    const inUse = this.#members.map(({ peerAddress }) => peerAddress);
    this.#notices.poll(this.#options.core().registry.formers, inUse, Date.now());
  }

  recordLogs(): Promise<void> {
    return this.#knownLogs.record(this.#options.core().health.peers);
  }

  #createLinks(): PeerLinks {
    const { config, release, folder, tls, epoch, log, core, input, fatal } = this.#options;
    const { server: self, zone, clusterId, links, limits } = config;
    const knownDisks = new KnownDisks(folder.path, this.#logCorruption);
    return new PeerLinks({
      self,
      zone,
      epoch,
      clusterId,
      protocol: release.protocol,
      ruleVersion: release.ruleVersion,
      disk: folder.disk,
      // Use the founders that the data folder recorded at the first start, because the
      // configuration may have changed.
      founders: [...folder.founders].sort((a, b) => a - b),
      diskRefusal: (hello) =>
        knownDisks.refusalOf(hello.serverId, hello.disk) ?? this.#olderLogRefusal(hello),
      logEnd: () => core().logEnd,
      peers: peersAmong(this.#members, self),
      tls,
      links,
      bulkQueueBytesMax: limits.peerQueueBytes,
      receive: (from, message) => {
        if (!this.#removed.has(from)) this.#options.receive(from, message);
      },
      onPeerDown: (id) => input(() => core().serverDown(id)),
      onDisowned: (by, reason) =>
        fatal(
          new EvenkeelError(
            'disk_replaced',
            `disk_replaced: server ${by} refuses this one: ${reason}`,
          ),
        ),
      onPeerUp: (id) => input(() => core().serverReconnected(id)),
      fence: this.fence,
      log,
    });
  }

  #olderLogRefusal({ serverId, epoch, logEnd }: PeerHello): HelloRefusal | null {
    const hasOlder =
      this.#options.core().hasOlderLog(serverId, epoch, logEnd) ||
      this.#knownLogs.hasOlder(serverId, logEnd);
    if (!hasOlder) return null;
    return otherDiskRefusal(
      `server ${serverId} has a shorter log than it reported before: its folder was restored from an older backup, and its later votes and acknowledged entries are lost. Move the folder's content elsewhere, and add it under a new id with 'evenkeel member replace ${serverId}'`,
    );
  }
}
