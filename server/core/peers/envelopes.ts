import { invariant } from '../../../consensus/invariant.ts';
import type { Heartbeat, HeartbeatReply, ServerId } from '../../../consensus/types.ts';
import { ACK_NUMBERS, BEAT_NUMBERS, type EnvelopeMessage } from './messages.ts';

/** Every envelope of a turn says the same of its sender. */
export type EnvelopeHead = Pick<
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

interface Waiting {
  readonly to: ServerId;
  readonly beats: number[];
  readonly acks: number[];
  /** `sentUs` of the peer's envelope that is to be answered; 0 if there is none. */
  echoUs: number;
  /** That envelope came at this time, on this server's clock. */
  heardUs: number;
  /** The envelope leaves with the next flush. Otherwise it waits for this server's own heartbeat. */
  isUrgent: boolean;
}

/**
 * Gathers the heartbeats of all groups, and their answers, into one envelope for each peer and
 * turn. The groups don't notice: each sends and receives heartbeats of its own.
 *
 * An answer rides on this server's next heartbeat, unless a read waits for it.
 */
export class Envelopes {
  readonly #peers: () => readonly ServerId[];
  readonly #head: () => EnvelopeHead;
  /** These wait to be sent, ascending by peer. */
  #waiting: Waiting[] = [];
  #isDue = false;
  #hasSome = false;

  /** `peers` hear from this server even if no group has anything to say. The list may change. */
  constructor(peers: () => readonly ServerId[], head: () => EnvelopeHead) {
    this.#peers = peers;
    this.#head = head;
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

  /** The peer's envelope is to be answered, even if no group has an answer. */
  echo(to: ServerId, sentUs: number, nowUs: number): void {
    const waiting = this.#of(to);
    waiting.echoUs = sentUs;
    waiting.heardUs = nowUs;
  }

  /** The next `flush` sends what waits for this peer. */
  hurry(to: ServerId): void {
    this.#of(to).isUrgent = true;
    this.#hasSome = true;
  }

  /**
   * The next `flush` sends an envelope to every peer, even if this server leads nothing, because
   * peers want to know that it lives.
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
    const head = this.#head();
    const due = this.#isDue ? this.#peers() : [];
    for (const peer of due) this.#of(peer);
    for (const { to, beats, acks, echoUs: askedUs, heardUs, isUrgent } of this.#waiting) {
      if (!isUrgent && !this.#isDue) continue;
      // The peer takes the round trip from the echo, so the time that it has waited here is added.
      const echoUs = askedUs === 0 ? 0 : askedUs + head.sentUs - heardUs;
      // A mere answer is not answered, or two servers would keep each other busy for ever.
      const wantsAnswer = beats.length > 0 || due.includes(to);
      const sentUs = wantsAnswer ? head.sentUs : 0;
      send(to, { type: 'envelope', ...head, sentUs, echoUs, beats, acks });
    }
    this.#waiting = this.#isDue ? [] : this.#waiting.filter(({ isUrgent }) => !isUrgent);
    this.#isDue = false;
    this.#hasSome = false;
  }

  #of(to: ServerId): Waiting {
    let waiting = this.#waiting.find((candidate) => candidate.to === to);
    if (waiting === undefined) {
      waiting = { to, beats: [], acks: [], echoUs: 0, heardUs: 0, isUrgent: false };
      this.#waiting.push(waiting);
      this.#waiting.sort((a, b) => a.to - b.to);
    }
    return waiting;
  }
}

/** Gives each heartbeat of the envelope to the consensus of its group. */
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
