import { invariant } from '../../../consensus/invariant.ts';
import type { Heartbeat, HeartbeatReply, ServerId } from '../../../consensus/types.ts';
import { ACK_NUMBERS, BEAT_NUMBERS, type EnvelopeMessage } from './messages.ts';

/**
 * The fields that describe the sender in the message that combines a server's Raft heartbeats
 * (envelope). They are the same for all peers.
 */
export type EnvelopeHeader = Pick<
  EnvelopeMessage,
  | 'epoch'
  | 'sentUs'
  | 'wallMs'
  | 'logEnd'
  | 'isUnhealthy'
  | 'stoodMs'
  | 'ruleVersion'
  | 'isMemoryFull'
  | 'isReserveSpent'
>;

interface PendingEnvelope {
  readonly to: ServerId;
  readonly beats: number[];
  readonly acks: number[];
  /**
   * The send time in the peer's last heartbeat message, to be echoed so that it can measure the
   * round trip. 0 if there is none.
   */
  echoUs: number;
  /**
   * Local time at which the peer's last heartbeat message arrived. The echo accounts for the time
   * that it has waited here.
   */
  heardUs: number;
  /**
   * Whether this combined heartbeat message is sent in the current event-loop iteration, instead of
   * waiting for the next heartbeat interval.
   */
  isUrgent: boolean;
}

/**
 * Coalesces the heartbeats of all Raft groups, and their replies, into one message (envelope) per
 * peer and event-loop iteration. The groups don't notice. A reply is piggybacked on this server's
 * next heartbeat, unless a read waits for it.
 */
export class Envelopes {
  readonly #peers: () => readonly ServerId[];
  readonly #head: () => EnvelopeHeader;
  /** The combined heartbeat messages that are not sent yet, one per peer, sorted by peer. */
  #waiting: PendingEnvelope[] = [];
  #isDue = false;
  #hasSome = false;

  /**
   * `peers` returns the servers that get a heartbeat even if no group has anything for them. The
   * list may change.
   */
  constructor(peers: () => readonly ServerId[], header: () => EnvelopeHeader) {
    this.#peers = peers;
    this.#head = header;
  }

  beat(unit: number, { to, term, commit, readContext }: Heartbeat): void {
    invariant(term > 0, 'a group leads in term 0');
    this.#of(to).beats.push(unit, term, commit, readContext);
    this.hurry(to);
  }

  ack(unit: number, { to, term, readContext }: HeartbeatReply): void {
    this.#of(to).acks.push(unit, term, readContext);
    if (readContext > 0) this.hurry(to);
  }

  /**
   * Schedules an echo of the send time in a peer's heartbeat message, even if no Raft group has a
   * reply. The peer measures its round trip by it.
   */
  echo(to: ServerId, sentUs: number, nowUs: number): void {
    const waiting = this.#of(to);
    waiting.echoUs = sentUs;
    waiting.heardUs = nowUs;
  }

  /** Makes the next `flush` send whatever is waiting for this peer. */
  hurry(to: ServerId): void {
    this.#of(to).isUrgent = true;
    this.#hasSome = true;
  }

  /**
   * Makes the next `flush` send a heartbeat message to every peer, as a keepalive, even if this
   * server leads no Raft group.
   */
  due(): void {
    this.#isDue = true;
    this.#hasSome = true;
  }

  get hasUrgent(): boolean {
    return this.#hasSome;
  }

  flush(send: (to: ServerId, message: EnvelopeMessage) => void): void {
    if (!this.#hasSome) return;
    const header = this.#head();
    const due = this.#isDue ? this.#peers() : [];
    for (const peer of due) this.#of(peer);
    for (const { to, beats, acks, echoUs: peerUs, heardUs, isUrgent } of this.#waiting) {
      if (!isUrgent && !this.#isDue) continue;
      // Add the time for which the echo has waited here, so that the peer measures only the network
      // round trip.
      const echoUs = peerUs === 0 ? 0 : peerUs + header.sentUs - heardUs;
      // An envelope with only replies is not answered, or two servers would ping-pong for ever.
      const wantsEcho = beats.length > 0 || due.includes(to);
      const sentUs = wantsEcho ? header.sentUs : 0;
      send(to, { type: 'envelope', ...header, sentUs, echoUs, beats, acks });
    }
    this.#waiting = this.#isDue ? [] : this.#waiting.filter(({ isUrgent }) => !isUrgent);
    this.#isDue = false;
    this.#hasSome = false;
  }

  #of(to: ServerId): PendingEnvelope {
    let waiting = this.#waiting.find((candidate) => candidate.to === to);
    if (waiting === undefined) {
      waiting = { to, beats: [], acks: [], echoUs: 0, heardUs: 0, isUrgent: false };
      this.#waiting.push(waiting);
      this.#waiting.sort((a, b) => a.to - b.to);
    }
    return waiting;
  }
}

/** Unpacks the envelope's Raft heartbeats, and calls `step` for each. */
export function eachBeat(
  message: EnvelopeMessage,
  from: ServerId,
  to: ServerId,
  step: (unit: number, heartbeat: Heartbeat) => void,
): void {
  const { beats } = message;
  for (let at = 0; at + BEAT_NUMBERS <= beats.length; at += BEAT_NUMBERS) {
    const term = beats[at + 1]!;
    const commit = beats[at + 2]!;
    const readContext = beats[at + 3]!;
    step(beats[at]!, { type: 'heartbeat', from, to, term, commit, readContext });
  }
}

export function eachAck(
  message: EnvelopeMessage,
  from: ServerId,
  to: ServerId,
  step: (unit: number, reply: HeartbeatReply) => void,
): void {
  const { acks } = message;
  for (let at = 0; at + ACK_NUMBERS <= acks.length; at += ACK_NUMBERS) {
    const term = acks[at + 1]!;
    step(acks[at]!, { type: 'heartbeatReply', from, to, term, readContext: acks[at + 2]! });
  }
}
