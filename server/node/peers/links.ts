import { performance } from 'node:perf_hooks';
import type { ServerId } from '../../../consensus/types.ts';
import type { LogLine } from '../../core/log-line.ts';
import { type Lane, laneOf, type PeerMessage } from '../../core/peers/messages.ts';
import type { DialTarget } from '../../system/net/dial.ts';
import { isSilent, type LinkRule, type LinkServer, linkOf } from '../../system/net/emulation.ts';
import type { ServerTls } from '../../system/tls/server-tls.ts';
import { DueTimer } from './due-timer.ts';
import { encodeHello, type HelloRules, type PeerHello } from './handshake.ts';
import type { HistoryHandshake } from './history-handshake.ts';
import { IncomingStreams } from './incoming-streams.ts';
import { BULK_QUEUE_BYTES_MAX, CONTROL_QUEUE_BYTES_MAX } from './limits.ts';
import { OutgoingStream, type StreamStats } from './outgoing-stream.ts';
import { PeerListener } from './peer-listener.ts';
import { PeerVersions } from './peer-versions.ts';

export type PeerEndpoint = LinkServer & DialTarget;

export interface PeerLinksOptions extends Omit<HelloRules, 'peerOf'> {
  readonly zone: string;
  /** A random number that identifies this run of the server's process. */
  readonly epoch: number;
  /**
   * The highest version of cluster behaviour and file formats that this server supports. Peers
   * learn it in the handshake.
   */
  readonly ruleVersion: number;
  /** The id of this server's data folder, by which peers detect a wiped disk. */
  readonly disk: string;
  /** Returns the position up to which this server's write-ahead log is durable. */
  logEnd(): number;
  /** The check for rollbacks, clones and diverged histories in each handshake. */
  readonly history?: Pick<HistoryHandshake, 'summary' | 'answer' | 'refusalOf'>;
  /** All servers of the cluster except this one. */
  readonly peers: readonly PeerEndpoint[];
  /** This server's TLS credentials, or null if it runs without TLS. */
  readonly tls: ServerTls | null;
  /**
   * Rules for emulating delays and faults of the network, in drills. By default nothing is
   * emulated.
   */
  readonly links?: readonly LinkRule[];
  /** Capacity of each peer's queue of bulk messages. The default is BULK_QUEUE_BYTES_MAX. */
  readonly bulkQueueBytesMax?: number;
  /**
   * Called for each message from a peer, in order within each stream. An exception from it ends the
   * process.
   */
  receive(from: ServerId, message: PeerMessage): void;
  /**
   * Called when the peer's machine refuses a TCP connection, which proves that its process is dead.
   * It is not called again until the peer has been back.
   */
  onPeerDown?(id: ServerId): void;
  /**
   * Called when the peer accepts this server's control stream: at first contact, and after each
   * restart or lost connection.
   */
  onPeerUp?(id: ServerId): void;
  /** Called at the first accepted handshake of each of a peer's processes. */
  onPeerStarted?(id: ServerId): void;
  /**
   * Called when a peer refuses this server for having another disk than before, or, if it runs
   * release 0.5.0, a shorter log. This process must exit.
   */
  onDisowned?(by: ServerId, reason: string): void;
  /**
   * Fencing after a disaster promotion (`PromotionFence`). It sees each incoming handshake, and
   * each refusal by a peer, because either may carry the notice that a cluster is superseded.
   */
  readonly fence?: {
    responseTo(hello: PeerHello): string | null;
    checkNotice(refusal: string): boolean;
  };
  readonly log: LogLine;
}

interface Peer extends PeerEndpoint {
  address: string;
  readonly lanes: Readonly<Record<Lane, OutgoingStream>>;
  /**
   * `up` while the control stream is open, and `down` once a TCP connection was refused. `unknown`
   * before the first contact, and after a lost connection, which proves nothing.
   */
  state: 'unknown' | 'up' | 'down';
  /** Whether the emulated network drops all messages in at least one direction. */
  isCut: boolean;
  /**
   * Whether the peer was removed and another server has taken its address, so that it isn't
   * dialled.
   */
  isReplaced: boolean;
  /** The id of the peer's process whose handshake was last accepted, or 0. */
  epoch: number;
}

/**
 * The connections to and from all other servers. Each peer has two streams in each direction, so
 * that control messages such as heartbeats never wait behind bulk data.
 * `send` only queues. `flush` runs in each event-loop iteration, and batches each stream's messages
 * into as few frames as possible. Messages may be lost if a connection breaks or a queue is full,
 * but are never altered, nor reordered within a stream.
 */
export class PeerLinks {
  readonly #options: PeerLinksOptions;
  readonly #self: LinkServer;
  readonly #peers = new Map<ServerId, Peer>();
  #started = false;
  /**
   * Whether `flush` may have work: messages were queued since the last one, or some are still held
   * back by an emulated network delay.
   */
  #hasQueued = false;
  readonly #versions = new PeerVersions();
  readonly #incoming: IncomingStreams;
  readonly #listener: PeerListener;
  readonly #timer = new DueTimer(nowMs, () => this.flush());
  #rules: readonly LinkRule[] = [];

  constructor(options: PeerLinksOptions) {
    this.#options = options;
    this.#self = { id: options.self, zone: options.zone };
    this.#incoming = new IncomingStreams({
      ...options,
      peerOf: (id) => this.#peers.get(id),
      versions: this.#versions,
      onHello: (from, epoch) => this.#heard(from, epoch),
      onTooOld: (from) => this.reconnect(from),
    });
    this.#listener = new PeerListener(options.tls, (call) => this.#incoming.accept(call));
    this.#rules = options.links ?? [];
    for (const peer of options.peers) this.add(peer);
  }

  /**
   * Adds a peer, and connects to it if `start` was called. For a peer that is already known, it only
   * follows a changed address.
   */
  add(endpoint: PeerEndpoint): void {
    if (endpoint.id === this.#self.id)
      throw new Error(`server ${endpoint.id} is listed as its own peer`);
    const known = this.#peers.get(endpoint.id);
    if (known !== undefined) {
      if (known.address === endpoint.address) return;
      known.address = endpoint.address;
      for (const lane of Object.values(known.lanes)) lane.moveTo(endpoint.address);
      return;
    }
    const peer = this.#peer(endpoint);
    this.#peers.set(endpoint.id, peer);
    this.#applyRules(peer);
    if (this.#started) this.#startPeer(peer);
  }

  /**
   * Stops dialling the removed server `id` if one of the current members now has its address. Its
   * handshakes are still checked, so that it is told to exit if it connects with a wiped disk.
   */
  retire(id: ServerId, membersAddresses: readonly string[]): void {
    const peer = this.#peers.get(id);
    if (peer === undefined || !membersAddresses.includes(peer.address)) return;
    peer.isReplaced = true;
    peer.lanes.control.close();
    peer.lanes.bulk.close();
  }

  /** Accepts peers' streams at this host:port until `close`. Throws `port_in_use`. */
  listen(address: string): Promise<void> {
    return this.#listener.listen(address);
  }

  /**
   * Starts connecting to all peers. Call `listen` first, because a peer that is contacted may
   * connect back.
   */
  start(): void {
    this.#started = true;
    for (const peer of this.#peers.values()) this.#startPeer(peer);
  }

  /** Whether `start` was called, and the first attempt to reach each peer has succeeded or failed. */
  get hasTriedAll(): boolean {
    return this.#started && ![...this.#peers.values()].some(({ lanes }) => lanes.control.isUntried);
  }

  /** Closes all streams to and from a peer, so that both sides repeat their handshakes. */
  reconnect(id: ServerId): void {
    this.#incoming.closeFrom(id);
    for (const lane of Object.values(this.#peers.get(id)?.lanes ?? {})) lane.reconnect();
  }

  #startPeer({ lanes, isReplaced }: Peer): void {
    if (isReplaced) return;
    lanes.control.start();
    lanes.bulk.start();
  }

  send(to: ServerId, message: PeerMessage): void {
    const peer = this.#peers.get(to);
    // A unit's log may name a server before the local registry replica does. The message is
    // dropped, as any message may be.
    if (peer === undefined || peer.isReplaced) return;
    peer.lanes[laneOf(message)].push(message, nowMs());
    this.#hasQueued = true;
  }

  flush(): void {
    if (!this.#hasQueued) return;
    this.#hasQueued = false;
    const now = nowMs();
    for (const { lanes } of this.#peers.values()) {
      lanes.control.flush(now);
      lanes.bulk.flush(now);
    }
    this.#scheduleFlush();
  }

  /**
   * Replaces the rules of the emulated network, with immediate effect. All servers must be given
   * the same rules.
   */
  setLinks(rules: readonly LinkRule[]): void {
    this.#rules = rules;
    for (const peer of this.#peers.values()) this.#applyRules(peer);
    this.#scheduleFlush();
  }

  #applyRules(peer: Peer): void {
    const link = linkOf(this.#rules, this.#self, peer);
    const back = linkOf(this.#rules, peer, this.#self);
    const silent = isSilent(link) || isSilent(back);
    const isCut = link.cut || back.cut;
    // Reconnect after a partition, because a real connection never continues after losing data.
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

  #peer(endpoint: PeerEndpoint): Peer {
    const { id } = endpoint;
    const options = this.#options;
    const lane = (lane: Lane) => {
      const bulkBytesMax = options.bulkQueueBytesMax ?? BULK_QUEUE_BYTES_MAX;
      return new OutgoingStream({
        lane,
        peer: endpoint,
        tls: options.tls,
        hello: () =>
          encodeHello({
            ...options,
            serverId: options.self,
            lane,
            logEnd: options.logEnd(),
            history: options.history?.summary(lane),
          }),
        refusalOf: (welcome) =>
          this.#versions.refusalOf(welcome) ?? options.history?.refusalOf(welcome) ?? null,
        queueBytesMax: lane === 'control' ? CONTROL_QUEUE_BYTES_MAX : bulkBytesMax,
        nowMs,
        idleMs: () => performance.nodeTiming.idleTime,
        random: Math.random,
        log: options.log,
        onOpen: () => this.#opened(id, lane),
        onLost: () => this.#lost(id, lane),
        onRefused: () => this.#refused(id),
        onDisowned: (reason) => options.onDisowned?.(id, reason),
        isSupersededBy: (refusal) => options.fence?.checkNotice(refusal) ?? false,
        onProgress: () => this.#scheduleFlush(),
      });
    };
    const lanes = { control: lane('control'), bulk: lane('bulk') };
    return { ...endpoint, state: 'unknown', isCut: false, isReplaced: false, epoch: 0, lanes };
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

  #heard(id: ServerId, epoch: number): void {
    const peer = this.#peers.get(id)!;
    if (peer.state === 'down') peer.state = 'unknown';
    if (peer.epoch === epoch) return;
    peer.epoch = epoch;
    // Only this server's own handshake can tell it what the new process knows.
    for (const lane of Object.values(peer.lanes)) lane.dialNow();
    this.#options.onPeerStarted?.(id);
  }

  #refused(id: ServerId): void {
    const peer = this.#peers.get(id)!;
    if (peer.state === 'down') return;
    peer.state = 'down';
    this.#options.log('info', 'peer down', { peer: id });
    this.#options.onPeerDown?.(id);
  }

  #scheduleFlush(): void {
    let dueMs = Number.POSITIVE_INFINITY;
    for (const { lanes } of this.#peers.values()) {
      dueMs = Math.min(dueMs, lanes.control.nextDueMs() ?? dueMs, lanes.bulk.nextDueMs() ?? dueMs);
    }
    if (dueMs === Number.POSITIVE_INFINITY) return;
    this.#hasQueued = true;
    this.#timer.arm(dueMs);
  }
}

export interface PeerStats extends LinkServer {
  readonly state: Peer['state'];
  /**
   * The reason for the last refused handshake with this peer, whichever side refused. Empty if
   * there was none, or one has succeeded since.
   */
  readonly refusal: string;
  readonly lanes: readonly StreamStats[];
}

function nowMs(): number {
  return performance.now();
}
