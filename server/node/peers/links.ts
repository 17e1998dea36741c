import { performance } from 'node:perf_hooks';
import type { ServerId } from '../../../consensus/types.ts';
import type { LogLine } from '../../core/log-line.ts';
import { type Lane, laneOf, type PeerMessage } from '../../core/peers/messages.ts';
import type { VersionRange } from '../../core/release.ts';
import type { Callee } from '../../system/net/dial.ts';
import { isSilent, type LinkRule, linkOf, type Place } from '../../system/net/emulation.ts';
import type { ServerTls } from '../../system/tls/server-tls.ts';
import { DueTimer } from './due-timer.ts';
import { encodeHello, type Hello, type HelloRefusal } from './handshake.ts';
import { IncomingLanes } from './incoming-lanes.ts';
import { BULK_QUEUE_BYTES_MAX, CONTROL_QUEUE_BYTES_MAX } from './limits.ts';
import { type LaneStats, OutgoingLane } from './outgoing-lane.ts';
import { PeerListener } from './peer-listener.ts';
import { PeerVersions } from './peer-versions.ts';

export type PeerPlace = Place & Callee;

export interface PeerLinksOptions {
  readonly self: ServerId;
  readonly zone: string;
  readonly epoch: number;
  readonly clusterId: string;
  readonly protocol: VersionRange;
  /** The highest cluster version that this server supports. */
  readonly ruleVersion: number;
  /** The id of this server's data folder. */
  readonly disk: string;
  /** The servers that this server began with, in ascending order. */
  readonly founders: readonly ServerId[];
  /** Gives the reason why a known peer with this disk, or this log, is refused. */
  diskRefusal(hello: Hello): HelloRefusal | null;
  /** Gives the position up to which this server's log is durable. */
  logEnd(): number;
  /** These are all servers but this one. */
  readonly peers: readonly PeerPlace[];
  /** A server without TLS has null here. */
  readonly tls: ServerTls | null;
  /** The rules of the emulated network. There is none without them. */
  readonly links?: readonly LinkRule[];
  /** Bulk messages that wait for one peer may take this much. */
  readonly bulkQueueBytesMax?: number;
  /**
   * Takes the messages of each lane in their order. An error from this function ends the process.
   */
  receive(from: ServerId, message: PeerMessage): void;
  /**
   * The peer's connection has closed and a new one was refused, so its process is dead. This is
   * called once, until the peer is back.
   */
  onPeerDown?(id: ServerId): void;
  /**
   * The peer's process takes our control lane: for the first time, after its death, or after a lost
   * connection.
   */
  onPeerUp?(id: ServerId): void;
  /** A peer knows this server with another disk, so this process must end. */
  onDisowned?(by: ServerId, reason: string): void;
  /** Judges the hellos and refusals that tell of a promotion: promotion/fence.ts. */
  readonly fence?: { answer(hello: Hello): string | null; hear(refusal: string): boolean };
  readonly log: LogLine;
}

interface Peer extends Place {
  readonly address: string;
  readonly certName: string;
  readonly lanes: Readonly<Record<Lane, OutgoingLane>>;
  /**
   * The state is unknown before the first contact, and after a lost connection, which proves
   * nothing.
   */
  state: 'unknown' | 'up' | 'down';
  /** The emulated network loses messages in at least one direction. */
  isCut: boolean;
  /** Another server has the address of this one, which is dialled no more. */
  isReplaced: boolean;
}

/**
 * The streams to and from every other server, two for each peer and direction, so that control
 * messages never wait behind bulk.
 *
 * `send` only queues. `flush` runs once at the end of each turn, and lets everything for a peer and
 * lane leave as one frame. Messages may be lost when a connection breaks or a queue is full, but
 * they never change, and never overtake each other on a lane.
 */
export class PeerLinks {
  readonly #options: PeerLinksOptions;
  readonly #self: Place;
  readonly #peers = new Map<ServerId, Peer>();
  #started = false;
  /** Messages were queued since the last flush, or wait for their time. */
  #hasQueued = false;
  readonly #versions = new PeerVersions();
  readonly #incoming: IncomingLanes;
  readonly #listener: PeerListener;
  readonly #timer = new DueTimer(nowMs, () => this.flush());
  #rules: readonly LinkRule[] = [];

  constructor(options: PeerLinksOptions) {
    this.#options = options;
    this.#self = { id: options.self, zone: options.zone };
    this.#incoming = new IncomingLanes({
      ...options,
      peerOf: (id) => this.#peers.get(id),
      diskRefusal: (hello) => options.diskRefusal(hello),
      receive: (from, message) => options.receive(from, message),
      versions: this.#versions,
      onHello: (from) => this.#heard(from),
      onTooOld: (from) => {
        for (const lane of Object.values(this.#peers.get(from)!.lanes)) lane.reconnect();
      },
    });
    this.#listener = new PeerListener(options.tls, (call) => this.#incoming.accept(call));
    this.#rules = options.links ?? [];
    for (const peer of options.peers) this.add(peer);
  }

  /** Adds a server that came later. One that is known already changes nothing. */
  add(place: PeerPlace): void {
    if (place.id === this.#self.id) throw new Error(`server ${place.id} is listed as its own peer`);
    if (this.#peers.has(place.id)) return;
    const peer = this.#peer(place);
    this.#peers.set(place.id, peer);
    this.#applyRules(peer);
    if (this.#started) this.#startPeer(peer);
  }

  /**
   * Stops dialling a removed server if its address is among those of the members. It stays known, so
   * that it is still told of its lost disk if it calls.
   */
  retire(id: ServerId, membersAddresses: readonly string[]): void {
    const peer = this.#peers.get(id);
    if (peer === undefined || !membersAddresses.includes(peer.address)) return;
    peer.isReplaced = true;
    peer.lanes.control.close();
    peer.lanes.bulk.close();
  }

  /** Takes the lanes of peers at this host:port until `close`. Throws `port_in_use`. */
  listen(address: string): Promise<void> {
    return this.#listener.listen(address);
  }

  /**
   * Begins to connect. This server must listen by then, for a peer that hears it may try to reach
   * it.
   */
  start(): void {
    this.#started = true;
    for (const peer of this.#peers.values()) this.#startPeer(peer);
  }

  /** True once each peer has answered, or was not reached. Call this after `start`. */
  get hasTriedAll(): boolean {
    return ![...this.#peers.values()].some(({ lanes }) => lanes.control.isUntried);
  }

  #startPeer({ lanes, isReplaced }: Peer): void {
    if (isReplaced) return;
    lanes.control.start();
    lanes.bulk.start();
  }

  send(to: ServerId, message: PeerMessage): void {
    const peer = this.#peers.get(to);
    // A unit's log may name a server before the registry does so here. Its messages are lost, as
    // any message may be.
    if (peer === undefined || peer.isReplaced) return;
    peer.lanes[laneOf(message)].push(message, nowMs());
    this.#hasQueued = true;
  }

  flush(): void {
    if (!this.#hasQueued) return;
    this.#hasQueued = false;
    const now = nowMs();
    for (const { lanes } of this.#peers.values()) {
      lanes.control.release(now);
      lanes.bulk.release(now);
    }
    this.#arm();
  }

  /** Sets the rules of the emulated network at once. All servers need the same ones. */
  setLinks(rules: readonly LinkRule[]): void {
    this.#rules = rules;
    for (const peer of this.#peers.values()) this.#applyRules(peer);
    this.#arm();
  }

  #applyRules(peer: Peer): void {
    const link = linkOf(this.#rules, this.#self, peer);
    const back = linkOf(this.#rules, peer, this.#self);
    const silent = isSilent(link) || isSilent(back);
    const isCut = link.cut || back.cut;
    // A connection that has lost something never continues.
    const isHealed = peer.isCut && !isCut;
    peer.isCut = isCut;
    for (const lane of [peer.lanes.control, peer.lanes.bulk]) {
      lane.setLink(link, silent);
      if (isHealed) lane.reconnect();
    }
  }

  get links(): readonly LinkRule[] {
    return this.#rules;
  }

  stats(): PeerStats[] {
    return [...this.#peers.values()].map(({ id, zone, state, lanes }) => ({
      id,
      zone,
      state,
      refusal: lanes.control.refusal || lanes.bulk.refusal,
      lanes: [lanes.control.stats(), lanes.bulk.stats()],
    }));
  }

  close(): void {
    this.#timer.close();
    this.#incoming.close();
    this.#listener.close();
    for (const { lanes } of this.#peers.values()) {
      lanes.control.close();
      lanes.bulk.close();
    }
  }

  #peer({ id, zone, address, certName }: PeerPlace): Peer {
    const lane = (lane: Lane) => {
      const { self: serverId, zone: ownZone, ...own } = this.#options;
      const { clusterId, protocol, ruleVersion, epoch, disk, founders } = own;
      const bulkBytesMax = this.#options.bulkQueueBytesMax ?? BULK_QUEUE_BYTES_MAX;
      return new OutgoingLane({
        lane,
        peer: { id, address, certName },
        tls: own.tls,
        hello: () =>
          encodeHello({
            clusterId,
            serverId,
            zone: ownZone,
            protocol,
            ruleVersion,
            epoch,
            lane,
            disk,
            logEnd: this.#options.logEnd(),
            founders,
          }),
        refusalOf: (welcome) => this.#versions.refusalOf(welcome),
        queueBytesMax: lane === 'control' ? CONTROL_QUEUE_BYTES_MAX : bulkBytesMax,
        nowMs,
        idleMs: () => performance.nodeTiming.idleTime,
        random: Math.random,
        log: this.#options.log,
        onOpen: () => this.#opened(id, lane),
        onLost: () => this.#lost(id, lane),
        onRefused: () => this.#refused(id),
        onDisowned: (reason) => this.#options.onDisowned?.(id, reason),
        isSupersededBy: (refusal) => own.fence?.hear(refusal) ?? false,
        onProgress: () => this.#arm(),
      });
    };
    const lanes = { control: lane('control'), bulk: lane('bulk') };
    return {
      id,
      zone,
      address,
      certName,
      state: 'unknown',
      isCut: false,
      isReplaced: false,
      lanes,
    };
  }

  #opened(id: ServerId, lane: Lane): void {
    const peer = this.#peers.get(id)!;
    if (lane !== 'control' || peer.state === 'up') return;
    peer.state = 'up';
    this.#options.onPeerUp?.(id);
  }

  #lost(id: ServerId, lane: Lane): void {
    const peer = this.#peers.get(id)!;
    if (lane === 'control' && peer.state === 'up') peer.state = 'unknown';
  }

  #heard(id: ServerId): void {
    const peer = this.#peers.get(id)!;
    if (peer.state === 'down') peer.state = 'unknown';
  }

  #refused(id: ServerId): void {
    const peer = this.#peers.get(id)!;
    if (peer.state === 'down') return;
    peer.state = 'down';
    this.#options.log('info', 'peer down', { peer: id });
    this.#options.onPeerDown?.(id);
  }

  #arm(): void {
    let dueMs = Number.POSITIVE_INFINITY;
    for (const { lanes } of this.#peers.values()) {
      dueMs = Math.min(dueMs, lanes.control.nextDueMs() ?? dueMs, lanes.bulk.nextDueMs() ?? dueMs);
    }
    if (dueMs === Number.POSITIVE_INFINITY) return;
    this.#hasQueued = true;
    this.#timer.arm(dueMs);
  }
}

export interface PeerStats extends Place {
  readonly state: Peer['state'];
  /**
   * The reason of the last refusal, whichever of the two servers refused the other. It is empty if
   * this server is welcome.
   */
  readonly refusal: string;
  readonly lanes: readonly LaneStats[];
}

function nowMs(): number {
  return performance.now();
}
