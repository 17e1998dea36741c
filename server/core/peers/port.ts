import { invariant } from '../../../consensus/invariant.ts';
import type { Message, ServerId } from '../../../consensus/types.ts';
import type { Clock } from '../clock.ts';
import { wallMs } from '../clock.ts';
import { ISOLATED_MS, PEER_FRESH_MS, UNANSWERED_MS } from '../limits.ts';
import { type EnvelopeHeader, Envelopes, eachAck, eachBeat } from './envelopes.ts';
import type {
  EnvelopeMessage,
  PeerMessage,
  RelayMessage,
  ReplyMessage,
  RequestMessage,
  SnapshotMessage,
} from './messages.ts';
import { PeerLiveness } from './peer-liveness.ts';
import { Relay, type RelayOptions } from './relay.ts';

export interface PeerPortOptions {
  readonly self: ServerId;
  readonly clock: Clock;
  readonly heartbeatMs: number;
  readonly cluster: RelayOptions['cluster'];
  /** Sends a message to a peer. It may be lost, delayed or duplicated. */
  readonly send: (to: ServerId, message: PeerMessage) => void;
  /** Returns what this server reports about itself in its heartbeats. */
  readonly head: () => Omit<EnvelopeHeader, 'sentUs' | 'wallMs'>;
  readonly isInTouch: (peer: ServerId) => boolean;
}

/** The callbacks to which PeerPort dispatches incoming messages. */
export interface PeerHandlers {
  /**
   * Records a peer's combined heartbeat message. Returns true if the peer has restarted since its
   * previous one.
   */
  heard(from: ServerId, message: EnvelopeMessage): boolean;
  restarted(peer: ServerId, epoch: number): void;
  receiveRaft(unit: number, message: Message): void;
  request(from: ServerId, message: RequestMessage): void;
  reply(from: ServerId, message: ReplyMessage): void;
  receiveSnapshot(from: ServerId, message: SnapshotMessage): void;
}

/**
 * Dispatches messages from peers, and sends Raft messages, requests and replies to them. It
 * coalesces heartbeats, and relays requests around broken links.
 */
export class PeerPort {
  readonly liveness: PeerLiveness;
  readonly #options: PeerPortOptions;
  readonly #envelopes: Envelopes;
  readonly #relay: Relay;
  #wasCutOff = false;
  /** Monotonic time at which another zone was last seen to answer heartbeats, or of the first check. */
  #answeredMs: number | null = null;

  constructor(options: PeerPortOptions) {
    const { self, clock, cluster, send, isInTouch } = options;
    this.#options = options;
    this.liveness = new PeerLiveness(self, clock);
    this.#relay = new Relay({ self, cluster, send, isInTouch });
    this.#envelopes = new Envelopes(
      () => cluster.peers,
      () => ({
        ...options.head(),
        sentUs: Math.round(clock.monotonicMs() * 1_000),
        wallMs: wallMs(clock),
      }),
    );
  }

  receive(from: ServerId, message: PeerMessage, handlers: PeerHandlers): void {
    this.liveness.heard(from);
    if (message.type === 'relay') this.#relayed(from, message, handlers);
    else this.#deliver(from, message, handlers);
  }

  /**
   * Forwards or delivers a relayed message. Only the direct sender is authenticated, so a server
   * forwards a message only from its originator. The final receiver trusts the relay about the
   * origin, which must be a peer.
   */
  #relayed(sender: ServerId, relay: RelayMessage, handlers: PeerHandlers): void {
    const { self, cluster, send } = this.#options;
    if (relay.to !== self) {
      if (relay.from === sender) send(relay.to, relay);
    } else if (cluster.peers.includes(relay.from)) {
      if (relay.message.type === 'request') this.#relay.recordRelayed(relay.from);
      this.#deliver(relay.from, relay.message, handlers);
    }
  }

  #deliver(
    from: ServerId,
    message: Exclude<PeerMessage, RelayMessage>,
    handlers: PeerHandlers,
  ): void {
    if (message.type === 'raft') handlers.receiveRaft(message.unit, message.message);
    else if (message.type === 'envelope') this.#open(from, message, handlers);
    else if (message.type === 'request') handlers.request(from, message);
    else if (message.type === 'copy') handlers.receiveSnapshot(from, message);
    else if (message.body.byteLength % 4 === 0) handlers.reply(from, message);
  }

  #open(from: ServerId, message: EnvelopeMessage, handlers: PeerHandlers): void {
    const { self, clock, heartbeatMs, isInTouch } = this.#options;
    // The peer restarted before its death was noticed, so the groups that its old process led have
    // no leader.
    if (handlers.heard(from, message)) handlers.restarted(from, message.epoch);
    eachBeat(message, from, self, (unit, beat) => handlers.receiveRaft(unit, beat));
    eachAck(message, from, self, (unit, ack) => handlers.receiveRaft(unit, ack));
    if (message.sentUs === 0) return;
    this.#envelopes.echo(from, message.sentUs, Math.round(clock.monotonicMs() * 1_000));
    // Piggybacked replies may be two heartbeat intervals apart, which must not look like silence.
    if (3 * heartbeatMs > PEER_FRESH_MS || !isInTouch(from)) this.#envelopes.hurry(from);
  }

  sendRaft(unit: number, message: Message): void {
    if (message.type === 'heartbeat') this.#envelopes.beat(unit, message);
    else if (message.type === 'heartbeatReply') this.#envelopes.ack(unit, message);
    else this.#options.send(message.to, { type: 'raft', unit, message });
  }

  /** Sends a request or reply, through a third server if the link to `to` is down. */
  send(to: ServerId, message: RequestMessage | ReplyMessage): void {
    invariant(to !== this.#options.self, 'a message for this server is sent to the network');
    this.#relay.send(to, message);
  }

  /**
   * Returns a reachable peer, which may hear a leader that this server can't, or 0 if there is
   * none.
   */
  anyPeerInTouch(): ServerId {
    return this.#relay.anyPeerInTouch();
  }

  /**
   * Detects broken links to peers. Call it periodically. Returns the peers whose link has just been
   * found broken, and whose messages now go through a third server. Messages already sent to them
   * may be lost.
   */
  step(nowMs: number): readonly ServerId[] {
    return this.#relay.step(nowMs);
  }

  /**
   * Makes the next `sendHeartbeats` send a heartbeat message to every peer, even if no Raft group
   * has one for it.
   */
  announce(): void {
    this.#envelopes.due();
  }

  /** Whether `sendHeartbeats` has something to send. */
  get hasUrgent(): boolean {
    return this.#envelopes.hasUrgent;
  }

  /**
   * Sends the queued Raft heartbeats and replies, as one message per peer. Call it once per
   * event-loop iteration, so that all groups' heartbeats travel together.
   */
  sendHeartbeats(): void {
    this.#envelopes.flush(this.#options.send);
  }

  /**
   * Whether all other zones are silent or don't hear this server, so that it can neither commit nor reach a leader
   * elsewhere. Call it every 100 ms. It returns true only on the second such call in a row, because
   * a stalled process must first read the messages that have arrived meanwhile.
   */
  isCutOff(): boolean {
    const { self, cluster, clock, isInTouch } = this.#options;
    const others = cluster.peers.filter((id) => cluster.zoneOf(id) !== cluster.zoneOf(self));
    const nowMs = clock.monotonicMs();
    if (this.#answeredMs === null || others.length === 0 || others.some(isInTouch))
      this.#answeredMs = nowMs;
    const unansweredMs = nowMs - this.#answeredMs;
    const isUnreachable = (id: ServerId) => {
      const extraMs = this.liveness.extraTimeoutMs(id);
      return (
        this.liveness.silentMs(id) >= ISOLATED_MS + extraMs ||
        unansweredMs >= UNANSWERED_MS + extraMs
      );
    };
    const wasCutOff = this.#wasCutOff;
    this.#wasCutOff = others.length > 0 && others.every(isUnreachable);
    return wasCutOff && this.#wasCutOff;
  }
}
