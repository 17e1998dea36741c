import { invariant } from '../../../consensus/invariant.ts';
import type { Message, ServerId } from '../../../consensus/types.ts';
import type { Clock } from '../clock.ts';
import { wallMs } from '../clock.ts';
import { ISOLATED_MS, PEER_FRESH_MS } from '../limits.ts';
import { type EnvelopeHead, Envelopes, eachAck, eachBeat } from './envelopes.ts';
import type {
  EnvelopeMessage,
  PeerMessage,
  RelayMessage,
  ReplyMessage,
  RequestMessage,
  SnapshotMessage,
} from './messages.ts';
import { Relay, type RelayOptions } from './relay.ts';
import { Silences } from './silences.ts';

export interface PeerPortOptions {
  readonly self: ServerId;
  readonly clock: Clock;
  readonly heartbeatMs: number;
  readonly cluster: RelayOptions['cluster'];
  /** Messages may be lost, late or doubled. */
  readonly send: (to: ServerId, message: PeerMessage) => void;
  /** This server says this of itself with its heartbeats. */
  readonly head: () => Omit<EnvelopeHead, 'sentUs' | 'wallMs'>;
  readonly isInTouch: (peer: ServerId) => boolean;
}

/** Each message from a peer goes to one of these. */
export interface PeerHandlers {
  /**
   * Notes what the peer says of itself. The result is true if it runs another process than the one
   * that was heard before.
   */
  heard(from: ServerId, message: EnvelopeMessage): boolean;
  restarted(peer: ServerId, epoch: number): void;
  receiveRaft(unit: number, message: Message): void;
  request(from: ServerId, message: RequestMessage): void;
  reply(from: ServerId, message: ReplyMessage): void;
  copy(from: ServerId, message: SnapshotMessage): void;
}

/** All messages between this server and its peers pass through here. */
export class PeerPort {
  readonly silences: Silences;
  readonly #options: PeerPortOptions;
  readonly #envelopes: Envelopes;
  readonly #relay: Relay;
  #wasCutOff = false;

  constructor(options: PeerPortOptions) {
    const { self, clock, cluster, send, isInTouch } = options;
    this.#options = options;
    this.silences = new Silences(self, clock);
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
    this.silences.heard(from);
    if (message.type === 'relay') this.#relayed(from, message, handlers);
    else this.#deliver(from, message, handlers);
  }

  /**
   * Only the sender of a line has proved who it is. A server therefore passes on nothing in another
   * name, and the receiver has its word for the origin, which must be a peer.
   */
  #relayed(sender: ServerId, relay: RelayMessage, handlers: PeerHandlers): void {
    const { self, cluster, send } = this.#options;
    if (relay.to !== self) {
      if (relay.from === sender) send(relay.to, relay);
    } else if (cluster.peers.includes(relay.from)) {
      if (relay.message.type === 'request') this.#relay.requestCame(relay.from);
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
    else if (message.type === 'copy') handlers.copy(from, message);
    else if (message.body.byteLength % 4 === 0) handlers.reply(from, message);
  }

  #open(from: ServerId, message: EnvelopeMessage, handlers: PeerHandlers): void {
    const { self, clock, heartbeatMs, isInTouch } = this.#options;
    // The peer died and came back before its refused connection was noticed, so the groups that its
    // old process led have no leader.
    if (handlers.heard(from, message)) handlers.restarted(from, message.epoch);
    eachBeat(message, from, self, (unit, beat) => handlers.receiveRaft(unit, beat));
    eachAck(message, from, self, (unit, ack) => handlers.receiveRaft(unit, ack));
    if (message.sentUs === 0) return;
    this.#envelopes.echo(from, message.sentUs, Math.round(clock.monotonicMs() * 1_000));
    // Answers that ride on heartbeats may be two intervals apart, which must not look like silence.
    if (3 * heartbeatMs > PEER_FRESH_MS || !isInTouch(from)) this.#envelopes.hurry(from);
  }

  sendRaft(unit: number, message: Message): void {
    if (message.type === 'heartbeat') this.#envelopes.beat(unit, message);
    else if (message.type === 'heartbeatReply') this.#envelopes.ack(unit, message);
    else this.#options.send(message.to, { type: 'raft', unit, message });
  }

  /** The message goes through another server while the line to the receiver is cut. */
  send(to: ServerId, message: RequestMessage | ReplyMessage): void {
    invariant(to !== this.#options.self, 'a message for this server is sent to the network');
    this.#relay.send(to, message);
  }

  /** A peer that may hear what this server can't; 0 if nobody is in touch. */
  anyPeerInTouch(): ServerId {
    return this.#relay.anyPeerInTouch();
  }

  /**
   * Call this each step. Messages to the peers in the result take another way from now on, and what
   * was sent to them before may be lost.
   */
  step(nowMs: number): readonly ServerId[] {
    return this.#relay.step(nowMs);
  }

  /** With the next flush all peers hear from this server. */
  announce(): void {
    this.#envelopes.due();
  }

  /** True if `sendHeartbeats` has something to send. */
  get hasUrgent(): boolean {
    return this.#envelopes.hasUrgent;
  }

  /** Call this once a turn, so that the heartbeats of all groups go out together. */
  sendHeartbeats(): void {
    this.#envelopes.flush(this.#options.send);
  }

  /**
   * True if no other zone is heard. This server can then commit nothing of what it leads, and
   * reaches no leader in another zone. It is asked every 100 ms, and says true from the second time
   * on, because a process that stood still has yet to read what has come meanwhile.
   */
  isCutOff(): boolean {
    const { self, cluster } = this.#options;
    const others = cluster.peers.filter((id) => cluster.zoneOf(id) !== cluster.zoneOf(self));
    const isSilent = (id: ServerId) =>
      this.silences.silentMs(id) >= ISOLATED_MS + this.silences.patienceMs(id);
    const wasCutOff = this.#wasCutOff;
    this.#wasCutOff = others.length > 0 && others.every(isSilent);
    return wasCutOff && this.#wasCutOff;
  }
}
