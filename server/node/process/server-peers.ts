import type { ServerId } from '../../../consensus/types.ts';
import { EvenkeelError } from '../../core/error.ts';
import type { LogLine } from '../../core/log-line.ts';
import type { PeerMessage } from '../../core/peers/messages.ts';
import type { Release } from '../../core/release.ts';
import type { Server } from '../../core/server/server.ts';
import type { Topology } from '../../core/topology.ts';
import type { ServerConfig } from '../../system/config/config.ts';
import type { DataFolder } from '../../system/files/data-folder.ts';
import { markRefused } from '../../system/files/refused-folder.ts';
import { isSilent, linkOf } from '../../system/net/emulation.ts';
import type { ServerTls } from '../../system/tls/server-tls.ts';
import { HistoryFile } from '../peers/history-file.ts';
import { HistoryHandshake } from '../peers/history-handshake.ts';
import { KnownDisks } from '../peers/known-disks.ts';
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
  readonly historyFile: HistoryFile;
  readonly #options: ServerPeersOptions;
  readonly #removed = new RemovedServers();
  readonly #history: HistoryHandshake;
  readonly #notices: NoticeSender;
  #knownTopology: Topology | null = null;
  #members: readonly NamedServer[];
  /** Whether this process has dialled each peer once, and none has kept it out. */
  #isAdmitted = false;

  /**
   * Number of files found corrupt at startup, among those in which this server remembers its peers'
   * disk ids and histories.
   */
  corruptions = 0;
  readonly #logCorruption: LogLine = (...line) => {
    this.corruptions += 1;
    this.#options.log(...line);
  };

  constructor(options: ServerPeersOptions) {
    this.#options = options;
    this.#members = namedServers(options.config, null);
    this.#notices = new NoticeSender(
      (address, notice) => deliverNotice(address, notice, options.tls),
      options.log,
    );
    const { config, core, folder, fatal } = options;
    this.historyFile = new HistoryFile(folder.path, this.#logCorruption);
    this.#history = new HistoryHandshake({
      self: config.server,
      core,
      onRolledBack: (by) => fatal(markRefused(folder.path, config.server, by)),
      onRevoked: (peer) => this.links.reconnect(peer),
    });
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

  /** Whether this process has dialled each of the peers that it started with. */
  get hasTriedPeers(): boolean {
    return this.#isAdmitted || this.links.hasTriedAll;
  }

  send(to: ServerId, message: PeerMessage): void {
    if (this.#takesPart()) this.links.send(to, message);
  }

  /**
   * Whether messages may pass between the core and the peers. A new process first tries all peers,
   * because it could otherwise vote with one before another reveals that it was rolled back.
   */
  #takesPart(): boolean {
    if (!this.#isAdmitted && this.links.hasTriedAll && !this.#history.isDuplicate) {
      this.#isAdmitted = true;
      this.#options.core().admitted();
    }
    return this.#isAdmitted && !this.#options.core().history.isQuarantined;
  }

  /**
   * Adds links to the servers that are new in the cluster registry. A removed server stays
   * connected until another takes its address, because it may not know of its removal yet.
   */
  followRegistry(): void {
    const { config, core } = this.#options;
    // Until the log is replayed, only `topologyAtStart` has the addresses of servers that have moved.
    const { registry } = core();
    const topology = registry.topology ?? registry.topologyAtStart;
    if (topology === this.#knownTopology) return;
    this.#knownTopology = topology;
    this.#members = namedServers(config, topology);
    for (const peer of peersAmong(this.#members, config.server)) this.links.add(peer);
    const addresses = this.#members.map(({ peerAddress }) => peerAddress);
    for (const id of topology?.removed ?? []) this.links.retire(id, addresses);
  }

  /**
   * Periodic upkeep, to be called every few seconds: notifies the servers of superseded clusters,
   * and updates which removed servers are ignored.
   */
  poll(): void {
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

  /** Stores what this server has seen of its peers, so that it outlives the process. */
  saveHistories(): Promise<void> {
    return this.historyFile.saveInBackground(this.#options.core().history.histories);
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
      diskRefusal: (hello) => knownDisks.refusalOf(hello.serverId, hello.disk),
      history: this.#history,
      logEnd: () => core().logEnd,
      peers: peersAmong(this.#members, self),
      tls,
      links,
      bulkQueueBytesMax: limits.peerQueueBytes,
      receive: (from, message) => {
        if (!this.#takesPart() || this.#removed.has(from)) return;
        this.#options.receive(from, message);
        // New handshakes tell the peers why this server has fallen silent.
        if (core().history.isQuarantined)
          for (const { id } of this.links.stats()) this.links.reconnect(id);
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
      onPeerStarted: (id) => this.#recheckSilentPeers(id),
      fence: this.fence,
      log,
    });
  }

  /**
   * Makes silent peers repeat their handshake after a server has restarted. That server may have
   * been rolled back in a way that only they can tell, and their connections may outlive a
   * partition.
   */
  #recheckSilentPeers(restarted: ServerId): void {
    if (!this.#isAdmitted) return;
    for (const { id } of this.links.stats())
      if (id !== restarted && !this.#options.core().isInTouch(id)) this.links.reconnect(id);
  }
}
