import type { Entry, ServerId } from '../../consensus/types.ts';
import type { Results } from '../../ledger/machine/machine.ts';
import type { ArbiterRecord } from '../../server/core/arbiter/records.ts';
import { isLogLost } from '../../server/core/catch-up/start-log.ts';
import type { PeerMessage } from '../../server/core/peers/messages.ts';
import { type ClusterChange, changedTopology } from '../../server/core/registry/cluster-change.ts';
import { isReleaseTooOld, RELEASE } from '../../server/core/release.ts';
import type { ServerOptions } from '../../server/core/server/server.ts';
import type { LedgerDefinition, ServerPlace, Topology, Zone } from '../../server/core/topology.ts';
import { SimulatedBackup } from '../books/backup.ts';
import type { SimulatedBooksOptions } from '../books/books.ts';
import { BooksFolder } from '../books/folder.ts';
import { SimBucket } from './bucket.ts';
import { Cores } from './cores.ts';
import type { Costs } from './costs.ts';
import type { Choose } from './disk-file.ts';
import { type Busy, Host } from './host.ts';
import { type LinkModel, Network } from './network.ts';
import { Random } from './random.ts';
import { Scheduler } from './scheduler.ts';
import {
  cityOf,
  type LeaderWeights,
  type RoundTrip,
  roundTripOf,
  TOPOLOGIES,
  USUAL_TIMEOUTS,
  ZONES,
} from './topologies.ts';

export interface WorldOptions {
  readonly seed: number;
  readonly units: number;
  /** Each zone has one server if nothing is said. */
  readonly servers?: readonly ServerPlace[];
  /**
   * These servers are not part of the cluster yet: `startLater` starts one, and a change of the
   * cluster brings it in.
   */
  readonly later?: readonly ServerPlace[];
  /** The cluster is founded with these zones, and not with hz1, hz2 and sh1. */
  readonly zones?: readonly Zone[];
  readonly spareUnits?: number | undefined;
  /** With fewer copies than servers the units are spread. Without this they are on all servers. */
  readonly copies?: number;
  /** The cluster is founded with these ledgers besides EUR. */
  readonly moreLedgers?: readonly LedgerDefinition[];
  /** The weights are those of hz1, hz2 and sh1. */
  readonly leaderWeights?: LeaderWeights;
  readonly roundTrips?: readonly RoundTrip[];
  /** Operators would promote a server of this city, or of sh if nothing is said. */
  readonly farCity?: string;
  /** Without costs CPU is free, and all that comes in is a turn of its own. */
  readonly costs?: Costs;
  /**
   * All servers run on one machine of so many cores, see Cores, and share its disk. Without it each
   * thread and disk is alone.
   */
  readonly sharedCores?: number;
  /** Without a `folder` the files of the books stay until the process ends. */
  readonly books?: SimulatedBooksOptions;
  /** Only what differs from the usual settings is told. */
  readonly server?: Partial<ServerOptions>;
  /** Gives the settings in which one server differs from the others. */
  readonly serverOf?: (id: ServerId) => Partial<ServerOptions>;
  readonly watch?: Watcher;
  readonly log?: (timeUs: number, server: ServerId, level: string, text: string) => void;
  /** The process of a server has ended, however it did. */
  readonly ended?: (server: ServerId) => void;
}

/** A watcher is told what all servers do, as it happens. */
export interface Watcher {
  sent(from: ServerId, frame: readonly PeerMessage[]): void;
  /** Null results are those of an entry that is no command. */
  applied(
    world: World,
    server: ServerId,
    unit: number,
    entry: Entry,
    results: Results | null,
  ): void;
  /** The server's process has started anew, and has read its disk back. */
  started(host: Host): void;
  /** The server has deleted its copy of the unit. */
  deleted(host: Host, unit: number): void;
  /** The arbiter's bucket has got a new record. */
  recorded(world: World, record: ArbiterRecord): void;
}

export const CLUSTER_ID = '0123456789abcdef0123456789abcdef';

const JITTER_MS = 0.1;
/**
 * When a process ends its peers find their connections closed one way later, and a new one refused
 * after two more.
 */
const DOWN_SEEN_WAYS = 3;

/** A world has its servers in one process, and the seed fixes all that happens. */
export class World {
  readonly scheduler: Scheduler;
  readonly network: Network;
  readonly bucket: SimBucket;
  readonly backup: SimulatedBackup;
  /** All threads run on these cores. */
  readonly cores: Cores;
  readonly farCity: string;
  readonly #options: WorldOptions;
  readonly #folder: BooksFolder;
  #hosts: readonly Host[];
  /** After a promotion the hosts are the successor alone, and these members wait to be fenced. */
  #former: readonly Host[] = [];
  #successor: ServerId | null = null;
  #topology: Topology;
  /** The topology has followed the registry's log up to this entry. */
  #followedIndex = 0;
  /** Places stay known when their server is gone. */
  #places: readonly ServerPlace[] = [];
  /** What is on its way to a machine that is gone finds nobody. */
  readonly #retired = new Map<ServerId, Host>();
  readonly #busy: Busy | null;
  readonly #members: Set<ServerId>;
  /** The disk of these servers was told to fail, so that their process may end itself. */
  readonly #mayFail = new Set<ServerId>();
  readonly #ended: (server: ServerId) => void;
  /** Whoever wants to know is told of each process that has ended itself. */
  onEnded: (server: ServerId) => void = () => {};
  /**
   * Peers will never hear such a server again, since what it had promised is gone. Its process has
   * ended.
   */
  onDisowned: (server: ServerId) => void = (server) => {
    throw new Error(`server ${server} is refused by its peers, and its disk was sound`);
  };
  /**
   * A server does not listen to one that has less in its log than it had told. The text is `from
   * to`.
   */
  readonly #refused = new Set<string>();

  constructor(options: WorldOptions) {
    const { seed, leaderWeights = [1, 1, 0], later = [] } = options;
    this.#options = options;
    this.#folder = options.books?.folder ?? new BooksFolder();
    this.backup = new SimulatedBackup(
      this.#folder,
      (unit) => this.#hosts.find(({ server }) => server?.unit(unit))?.books.get(unit)?.tables,
    );
    this.scheduler = new Scheduler(new Random(seed, 'same-time order'));
    this.#topology = {
      zones:
        options.zones ?? ZONES.map((zone, i) => ({ ...zone, leaderWeight: leaderWeights[i]! })),
      servers: options.servers ?? TOPOLOGIES['1-1-1'],
      ledgers: [{ ledger: 978, currency: 'EUR', scale: 2 }, ...(options.moreLedgers ?? [])],
      units: options.units,
      ...(options.spareUnits !== undefined && { spareUnits: options.spareUnits }),
      ...(options.copies !== undefined && { copies: options.copies }),
    };
    this.farCity = options.farCity ?? 'sh';
    this.#ended = options.ended ?? (() => {});
    this.network = new Network({
      scheduler: this.scheduler,
      random: new Random(seed, 'network'),
      link: (from, to) => this.#link(from, to),
      deliver: (from, to, frame) => {
        if (this.#areApart(from, to)) this.#heardFormer(from, to);
        else if (!this.#refused.has(`${from} ${to}`)) this.host(to).receive(from, frame);
      },
      isUp: (server) => this.host(server).server !== null,
      broken: (from, to) => this.reconnect(from, to),
    });
    this.bucket = new SimBucket(this.scheduler, new Random(seed, 'bucket'), (record) =>
      options.watch?.recorded(this, record),
    );
    const { costs, sharedCores } = options;
    this.cores = new Cores(this.scheduler, sharedCores ?? Number.POSITIVE_INFINITY);
    const sharedDisk = sharedCores === undefined ? null : new Cores(this.scheduler, 1);
    this.#busy = costs === undefined ? null : { costs, cores: this.cores, sharedDisk };
    this.#places = [...this.#topology.servers, ...later];
    this.#members = new Set(this.#topology.servers.map(({ id }) => id));
    this.#hosts = this.#places.map((place) =>
      this.#host(place, this.#topology, later.includes(place) ? [] : undefined),
    );
  }

  #host(
    { id, zone }: ServerPlace,
    topology: Topology,
    founders: readonly ServerId[] = topology.servers.map((place) => place.id),
  ): Host {
    const { seed, server: settings, serverOf, watch, log } = this.#options;
    return new Host({
      scheduler: this.scheduler,
      seed,
      server: { ...serverOptions(id, zone, topology), founders, ...settings, ...serverOf?.(id) },
      busy: this.#busy,
      bucket: this.bucket.from(id),
      promoted: ({ far }) => {
        if (far !== id) this.#fence(id);
      },
      books: { ...this.#options.books, folder: this.#folder },
      send: (from, to, lane, frame) => {
        watch?.sent(from, frame);
        this.network.send(from, to, lane, frame);
      },
      ...(watch && {
        applied: (server, unit, entry, results) =>
          watch.applied(this, server, unit, entry, results),
      }),
      log: (server, level, text) => {
        this.scheduler.note(`${server} ${level} ${text}`);
        log?.(this.scheduler.nowUs, server, level, text);
      },
      deleted: (unit) => watch?.deleted(this.host(id), unit),
      fatal: (server, error) => {
        if (!this.#mayFail.has(server) && !this.#isTooOld(server, error)) throw error;
        this.scheduler.note(`${server} ended: ${error.message}`);
        this.#die(server);
        if (isLogLost(error)) this.onDisowned(server);
        else this.onEnded(server);
      },
    });
  }

  /** Machines ascend, with those that wait to be added. */
  get hosts(): readonly Host[] {
    return this.#hosts;
  }

  /** The promoted server, or null. */
  get successor(): ServerId | null {
    return this.#successor;
  }

  /** These servers of the cluster before a promotion don't know yet that they are superseded. */
  get former(): readonly Host[] {
    return this.#former;
  }

  /** Faults meet the former servers too. */
  get machines(): readonly Host[] {
    return [...this.#hosts, ...this.#former];
  }

  /** The topology follows all changes of the cluster. */
  get topology(): Topology {
    return this.#topology;
  }

  /** Places are those of all servers that there ever were. */
  get places(): readonly ServerPlace[] {
    return this.#places;
  }

  /** Members are part of the cluster, and should run. */
  get members(): readonly Host[] {
    return this.#hosts.filter(({ id }) => this.#members.has(id));
  }

  host(id: ServerId): Host {
    const host = this.#hosts.find((candidate) => candidate.id === id) ?? this.#retired.get(id);
    if (host === undefined) throw new RangeError(`there is no server ${id}`);
    return host;
  }

  start(): void {
    for (const { id } of this.#topology.servers) this.host(id).start();
  }

  startLater(id: ServerId): void {
    this.#members.add(id);
    this.host(id).start();
  }

  /** The server, which is down, has founded a successor. The other servers go on among themselves. */
  succeed(id: ServerId, topology: Topology): void {
    this.#successor = id;
    this.#former = this.members.filter((host) => host.id !== id);
    for (const host of this.#hosts) if (host.id !== id) this.#retired.set(host.id, host);
    this.#hosts = [this.host(id)];
    // Clients and former servers still stand in the other zones.
    const zones = this.#topology.zones.map(
      (zone) =>
        topology.zones.find(({ name }) => name === zone.name) ?? { ...zone, leaderWeight: 0 },
    );
    this.#topology = { ...topology, zones };
  }

  /** The successor answers a former server with its notice, as server/node does, and that one ends. */
  #heardFormer(from: ServerId, to: ServerId): void {
    if (to !== this.#successor || this.host(to).server === null) return;
    this.scheduler.after(this.#link(to, from).delayUs, `server ${from} is told`, () => {
      if (!this.#isCut(from, to) && !this.host(from).isPaused) this.#fence(from);
    });
  }

  /** A former server has learnt that it is superseded. It ends, and never starts again. */
  #fence(id: ServerId): void {
    this.#members.delete(id);
    this.#former = this.#former.filter((host) => host.id !== id);
    if (this.host(id).isRunning) this.#die(id);
  }

  #areApart(a: ServerId, b: ServerId): boolean {
    return (a === this.#successor) !== (b === this.#successor);
  }

  #peersOf(id: ServerId): Host[] {
    return this.machines.filter((peer) => peer.id !== id && !this.#areApart(id, peer.id));
  }

  /** Peers find out a little later that the process has ended. */
  kill(id: ServerId, booksInFlight: 'lost' | 'kept' = 'lost', choose?: Choose): void {
    const host = this.host(id);
    const isConnected = host.server !== null;
    host.kill(booksInFlight, choose);
    if (isConnected) this.#processEnded(id);
  }

  /** The process has ended itself, and its machine goes on. */
  #die(id: ServerId): void {
    const host = this.host(id);
    const isConnected = host.server !== null;
    host.die();
    if (isConnected) this.#processEnded(id);
  }

  #processEnded(id: ServerId): void {
    this.#ended(id);
    this.network.processEnded(id);
    for (const peer of this.#peersOf(id)) {
      const seenUs = DOWN_SEEN_WAYS * this.#link(id, peer.id).delayUs;
      this.scheduler.after(seenUs, `server ${peer.id} sees ${id} down`, () => {
        if (this.host(id).server === null && !this.#isCut(id, peer.id)) peer.serverDown(id);
      });
    }
  }

  /**
   * The process closes its connections before it ends in order, so that it is gone to all others.
   */
  disconnect(id: ServerId): void {
    this.host(id).disconnect();
    this.#processEnded(id);
  }

  restart(id: ServerId): void {
    this.#mayFail.delete(id);
    try {
      this.host(id).start();
    } catch (error) {
      this.#isTooOld(id, error);
      throw error;
    }
    this.#options.watch?.started(this.host(id));
    for (const peer of this.#peersOf(id)) this.#greet(id, peer.id);
  }

  /** A release that is too old says so, and its operator puts the newer one back. */
  #isTooOld(id: ServerId, error: unknown): boolean {
    if (!isReleaseTooOld(error)) return false;
    this.#options.log?.(this.scheduler.nowUs, id, 'error', error.message);
    this.host(id).release = RELEASE;
    return true;
  }

  /**
   * The machine is to take the place of another, under an id that nobody had. It is not started.
   */
  addHost(zone: string): Required<Omit<ServerPlace, 'certName'>> {
    const id = 1 + Math.max(...this.#places.map((place) => place.id));
    const place = {
      id,
      zone,
      address: `127.0.0.1:${7_400 + id}`,
      peerAddress: `127.0.0.1:${7_500 + id}`,
    };
    const servers = [...this.#topology.servers, place];
    this.#places = [...this.#places, place];
    // No configuration tells where units live.
    const { layout: _, ...configured } = this.#topology;
    const host = this.#host(place, { ...configured, servers }, []);
    // Units may have gone over to the rules of this release by now.
    host.release = RELEASE;
    this.#hosts = [...this.#hosts, host];
    return place;
  }

  /** The machine is gone, with its disk. */
  retire(id: ServerId): void {
    const host = this.host(id);
    if (host.isRunning) throw new Error(`server ${id} is running`);
    this.#retired.set(id, host);
    this.#hosts = this.#hosts.filter((other) => other !== host);
    this.#members.delete(id);
  }

  /** The registry has taken a change of the cluster. */
  changed(change: ClusterChange): void {
    const { servers } = this.#topology;
    const has = (server: ServerId) => servers.some(({ id }) => id === server);
    if (change.change === 'addServer' && has(change.server.id)) return;
    if (change.change === 'removeServers' && !change.ids.some(has)) return;
    this.#topology = changedTopology(this.#topology, change);
  }

  /**
   * Takes the topology from the server that has applied most of the registry's log, for the registry
   * moves copies by itself. Zones that were removed stay, since machines may still stand there.
   */
  followRegistry(): void {
    if (this.#successor !== null) return;
    for (const { server } of this.#hosts) {
      const registry = server?.registry;
      if (registry === undefined || registry.index <= this.#followedIndex) continue;
      const { topology } = registry;
      if (topology === null) continue;
      this.#followedIndex = registry.index;
      const gone = this.#topology.zones.filter(({ name }) =>
        topology.zones.every((zone) => zone.name !== name),
      );
      this.#topology = { ...topology, zones: [...topology.zones, ...gone] };
    }
  }

  /** The registry has taken another zone, in which machines may stand from now on. */
  addZone(zone: Zone): void {
    const others = this.#topology.zones.filter(({ name }) => name !== zone.name);
    this.#topology = { ...this.#topology, zones: [...others, zone] };
  }

  /** The server's disk does it wrong, so until the next start its process may end itself. */
  mayFail(id: ServerId): void {
    this.#mayFail.add(id);
  }

  /** The server's next sync fails, so that it ends itself. */
  failNextSync(id: ServerId): void {
    this.#mayFail.add(id);
    this.host(id).failNextSync();
  }

  /** Both ends find a new connection between them, or that the other has no process. */
  reconnect(a: ServerId, b: ServerId): void {
    if (this.#areApart(a, b)) return;
    for (const [from, to] of [[a, b] as const, [b, a] as const]) {
      if (this.host(to).server === null) this.host(from).serverDown(to);
      else this.host(from).serverReconnected(to);
      this.#greet(from, to);
    }
  }

  /**
   * A server whose log is shorter than it had told has lost what it had promised. Its process is
   * told so, and ends, as server/node does before it takes a peer's messages.
   */
  #greet(id: ServerId, peerId: ServerId): void {
    const { server } = this.host(id);
    const peer = this.host(peerId);
    if (server === null || this.#isCut(id, peerId)) return;
    const { epoch } = this.host(id);
    peer.whenAwake((heard) => {
      if (!heard.hasOlderLog(id, epoch, server.logEnd)) return;
      this.#refused.add(`${id} ${peerId}`);
      const toldUs = 2 * this.#link(id, peerId).delayUs;
      this.scheduler.after(toldUs, `server ${id} is refused by ${peerId}`, () => {
        if (this.host(id).server !== server) return;
        this.kill(id);
        this.onDisowned(id);
      });
    });
  }

  /** Where no line leads there a dead process is as silent as a living one. */
  #isCut(a: ServerId, b: ServerId): boolean {
    return this.network.faults(a, b).cut || this.network.faults(b, a).cut;
  }

  #link(from: ServerId, to: ServerId): LinkModel {
    const { ms, jitterMs = JITTER_MS } = roundTripOf(
      this.#options.roundTrips,
      this.#zone(from),
      this.#zone(to),
    );
    return { delayUs: Math.round(ms * 500), jitterUs: Math.round(jitterMs * 1_000) };
  }

  /** The time of one way from a client in this zone. */
  delayUs(from: Zone, to: ServerId): number {
    return Math.round(roundTripOf(this.#options.roundTrips, from, this.#zone(to)).ms * 500);
  }

  cityOf(zone: string): string | undefined {
    return cityOf(zone, this.#topology.zones);
  }

  #zone(server: ServerId): Zone {
    const place = this.#places.find((candidate) => candidate.id === server);
    return this.#topology.zones.find((zone) => zone.name === place?.zone)!;
  }
}

export function serverOptions(self: ServerId, zone: string, topology: Topology): ServerOptions {
  return {
    self,
    zone,
    clusterId: CLUSTER_ID,
    topology,
    founders: topology.servers.map(({ id }) => id),
    ...USUAL_TIMEOUTS,
    segmentBytes: 1 << 20,
    logCacheBytes: 1 << 20,
    diskReserveBytes: 8 << 20,
    logKeepBytes: 64 << 20,
    residentTransfersMax: 256,
    release: RELEASE,
  };
}
