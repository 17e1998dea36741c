import type { Socket } from 'node:net';
import { status } from '@grpc/grpc-js';
import type { ServerId } from '../../../consensus/types.ts';
import type { LogLine } from '../../core/log-line.ts';
import type { Lane, PeerMessage } from '../../core/peers/messages.ts';
import type { Callee } from '../../system/net/dial.ts';
import { type Link, PLAIN_LINK } from '../../system/net/emulation.ts';
import type { ServerTls } from '../../system/tls/server-tls.ts';
import { encodePrefixedFrame, sizeBound } from './encode-frame.ts';
import { compressed, type LaneEnd } from './grpc-wire.ts';
import { decodeWelcome, saysOtherDisk, type Welcome } from './handshake.ts';
import { LaneCompression } from './lane-compression.ts';
import {
  BACKOFF_MS_MAX,
  BACKOFF_MS_MIN,
  FRAME_BYTES_MAX,
  HELD_UNCONNECTED_MS,
  MESSAGE_BYTES_MAX,
  SILENT_POLL_MS,
  UNWRITTEN_BYTES_MAX,
} from './limits.ts';
import { LinkQueue } from './link-queue.ts';
import { OutgoingCall } from './outgoing-call.ts';
import { probe } from './probe.ts';

export interface OutgoingLaneOptions {
  readonly lane: Lane;
  readonly peer: Callee & { readonly id: ServerId };
  readonly tls: ServerTls | null;
  /** Gives the first frame of a stream. */
  hello(): Uint8Array;
  /** Gives the reason why this server won't talk to the process that has welcomed it, or null. */
  refusalOf(welcome: Welcome): string | null;
  readonly queueBytesMax: number;
  readonly nowMs: () => number;
  /** Gives the time that this thread has spent without work so far. */
  readonly idleMs: () => number;
  readonly random: () => number;
  readonly log: LogLine;
  /** The peer has welcomed this lane. */
  onOpen(): void;
  /** A stream that was open has ended. */
  onLost(): void;
  /** The peer's machine says that nobody listens there. */
  onRefused(): void;
  /** The peer knows this server with another disk, and will never hear it. */
  onDisowned(reason: string): void;
  /** Takes the text of a refusal, and gives true if that has superseded this server. */
  readonly isSupersededBy?: (refusal: string) => boolean;
  /** The stream has taken what it was given, so `nextDueMs` may be earlier now. */
  onProgress(): void;
}

/**
 * A lane is closed for good, waiting for its next attempt, probing whether anybody listens, opening
 * after its hello, or open after the welcome.
 */
type State =
  | { readonly name: 'closed' }
  | { readonly name: 'waiting'; readonly timer: NodeJS.Timeout }
  | { readonly name: 'probing'; readonly cancel: () => void }
  | { readonly name: 'opening'; readonly call: OutgoingCall }
  | { readonly name: 'open'; readonly call: OutgoingCall };

/**
 * A message is compressed before it waits, so that the queue and an emulated line count the bytes
 * that are really sent.
 */
interface ReadyFrame {
  readonly type: 'frame';
  readonly bytes: Uint8Array;
}

/**
 * Sends messages to one peer on one lane: through a queue, and a stream that is opened again
 * whenever it ends.
 */
export class OutgoingLane {
  readonly #options: OutgoingLaneOptions;
  readonly #queue: LinkQueue<PeerMessage | ReadyFrame>;
  readonly #compression = new LaneCompression();
  #state: State = { name: 'closed' };
  #backoffMs = BACKOFF_MS_MIN;
  #link: Link = PLAIN_LINK;
  /**
   * The emulated network is silent in at least one direction, so a connection neither opens nor is
   * seen to close.
   */
  #silent = false;
  /** The carrier holds this many bytes that the kernel has not taken. */
  #unwrittenBytes = 0;
  #frames = 0;
  #frameBytes = 0;
  #lastRefusal = '';
  #hasFailed = false;

  constructor(options: OutgoingLaneOptions) {
    this.#options = options;
    this.#queue = new LinkQueue({ bytesMax: options.queueBytesMax, random: options.random });
  }

  get isOpen(): boolean {
    return this.#state.name === 'open';
  }

  /** True until the first attempt to reach the peer has ended, in whichever way. */
  get isUntried(): boolean {
    const { name } = this.#state;
    return !this.#hasFailed && !this.#silent && name !== 'open' && name !== 'closed';
  }

  /**
   * Gives the reason why the last attempt failed: the peer refused this server, or another program
   * answered. It is empty once the peer has welcomed this lane.
   */
  get refusal(): string {
    return this.#lastRefusal;
  }

  stats(): LaneStats {
    const { size: queued, bytes: queuedBytes, pushed, dropped, vanished, repeated } = this.#queue;
    return {
      lane: this.#options.lane,
      state: this.#state.name,
      queued,
      queuedBytes,
      pushed,
      dropped,
      vanished,
      repeated,
      frames: this.#frames,
      frameBytes: this.#frameBytes,
    };
  }

  start(): void {
    this.#wait(0);
  }

  setLink(link: Link, silent: boolean): void {
    const nowMs = this.#options.nowMs();
    this.#link = link;
    this.#silent = silent;
    this.#queue.relink(nowMs, link);
    this.release(nowMs);
  }

  /** Ends the stream if it is open, and opens another one. */
  reconnect(): void {
    if (!this.isOpen) return;
    this.#wait(0);
    this.#options.onLost();
  }

  push(message: PeerMessage, nowMs: number): void {
    const bytes = sizeBound(message);
    if (bytes > MESSAGE_BYTES_MAX) {
      throw new Error(
        `a ${message.type} message of ${bytes} bytes can't be sent: at most ${MESSAGE_BYTES_MAX}`,
      );
    }
    if (!this.isOpen) this.#queue.dropBefore(nowMs - HELD_UNCONNECTED_MS);
    const frame = this.#compress(message, bytes, nowMs);
    this.#queue.push(frame ?? message, frame?.bytes.length ?? bytes, nowMs, this.#link);
  }

  /** Sends what is due, in as few frames as possible, while the peer keeps up. */
  release(nowMs: number): void {
    while (this.#state.name === 'open' && this.#unwrittenBytes < UNWRITTEN_BYTES_MAX) {
      const due = this.#queue.take(nowMs, this.#link, FRAME_BYTES_MAX);
      if (due.length === 0) return;
      for (const frame of framesOf(due)) this.#write(frame);
    }
  }

  /**
   * Gives the time at which `release` should be called again, or null if only the peer's progress
   * can change anything.
   */
  nextDueMs(): number | null {
    if (!this.isOpen || this.#unwrittenBytes >= UNWRITTEN_BYTES_MAX) return null;
    return this.#queue.nextDueMs(this.#link);
  }

  close(): void {
    this.#leave();
    this.#state = { name: 'closed' };
    this.#queue.clear();
  }

  /** Gives null if the message is better sent as it is, or has to wait for a stream. */
  #compress(message: PeerMessage, bytes: number, nowMs: number): ReadyFrame | null {
    if (this.#state.name !== 'open') return null;
    // An emulated line holds bytes back in the queue, where a real one is slow to take writes.
    const { bandwidthBytesPerSecond: bandwidth, delayMs } = this.#link;
    if (bandwidth > 0)
      this.#compression.waited((this.#queue.bytes / bandwidth) * 1e3 - delayMs, nowMs);
    if (!this.#compression.pays(message, bytes, nowMs)) return null;
    const plain = encodePrefixedFrame([message]);
    return { type: 'frame', bytes: compressed(plain) };
  }

  #write(frame: Uint8Array): void {
    const state = this.#state;
    if (state.name !== 'open') throw new Error('a frame for a peer stream that is not open');
    this.#unwrittenBytes += frame.length;
    this.#frames += 1;
    this.#frameBytes += frame.length;
    const idleMs = this.#options.idleMs();
    state.call.write(frame, () => {
      if (this.#state !== state) return; // The stream has ended, and its count with it.
      this.#unwrittenBytes -= frame.length;
      const nowMs = this.#options.nowMs();
      // A busy thread is late to learn of a finished write, and lz4 would only make it busier.
      this.#compression.waited(this.#options.idleMs() - idleMs, nowMs);
      this.release(nowMs);
      this.#options.onProgress();
    });
  }

  #wait(delayMs: number): void {
    this.#leave();
    const timer = setTimeout(() => this.#probe(), delayMs);
    this.#state = { name: 'waiting', timer };
  }

  /**
   * The delay is partly random, so that the servers of a cluster don't all try in the same
   * millisecond.
   */
  #backOff(): void {
    this.#hasFailed = true;
    const waitMs = this.#backoffMs * (0.5 + 0.5 * this.#options.random());
    this.#backoffMs = Math.min(this.#backoffMs * 2, BACKOFF_MS_MAX);
    this.#wait(waitMs);
  }

  #probe(): void {
    if (this.#silent) {
      // Neither an answer nor a refusal would get through.
      this.#wait(SILENT_POLL_MS);
      return;
    }
    const { cancel } = probe(this.#options.peer.address, (result) => {
      if (typeof result !== 'string') {
        this.#open(result);
        return;
      }
      this.#backOff();
      if (result === 'refused' && !this.#silent) this.#options.onRefused();
    });
    this.#state = { name: 'probing', cancel };
  }

  #open(socket: Socket): void {
    const call: OutgoingCall = new OutgoingCall(socket, {
      callee: this.#options.peer,
      tls: this.#options.tls,
      hello: () => this.#options.hello(),
      onWelcome: (reply) => this.#welcomed(call, reply),
      onEnd: (end) => this.#ended(end),
    });
    this.#state = { name: 'opening', call };
    this.#unwrittenBytes = 0;
  }

  #welcomed(call: OutgoingCall, reply: Uint8Array): void {
    const { peer, lane, log } = this.#options;
    const welcome = welcomeOf(reply);
    const refusal =
      welcome?.serverId === peer.id
        ? this.#options.refusalOf(welcome)
        : `${peer.address} answers as ${welcome === null ? 'something else' : `server ${welcome.serverId}`}`;
    if (refusal !== null) {
      this.#refuse(refusal);
      this.#backoffMs = BACKOFF_MS_MAX;
      this.#backOff();
      return;
    }
    this.#state = { name: 'open', call };
    this.#backoffMs = BACKOFF_MS_MIN;
    this.#lastRefusal = '';
    const nowMs = this.#options.nowMs();
    this.#queue.dropBefore(nowMs - HELD_UNCONNECTED_MS);
    log('debug', 'peer stream open', { peer: peer.id, lane });
    this.#options.onOpen();
    this.release(nowMs);
    this.#options.onProgress();
  }

  #ended(end: LaneEnd): void {
    const { peer, lane, log } = this.#options;
    const wasOpen = this.isOpen;
    log('debug', 'peer stream ended', { peer: peer.id, lane, wasOpen, reason: end.details });
    if (end.code === status.FAILED_PRECONDITION) {
      if (this.#options.isSupersededBy?.(end.details) !== true) this.#refuse(end.details);
      if (saysOtherDisk(end)) this.#options.onDisowned(end.details);
      this.#backoffMs = BACKOFF_MS_MAX;
    }
    // The peer could not read a message of this server, and the next one may be as wrong.
    const wasWrong = end.code === status.INVALID_ARGUMENT;
    if (wasWrong) {
      this.#refuse(end.details);
      this.#backoffMs = BACKOFF_MS_MAX;
    }
    // Followers wait to learn whether the process of a lane that was open is dead, so that is
    // checked at once.
    if (wasOpen && !wasWrong) this.#wait(0);
    else this.#backOff();
    if (wasOpen) this.#options.onLost();
  }

  /**
   * A wrong configuration stays wrong, so its refusal is logged once, and not with every attempt.
   */
  #refuse(reason: string): void {
    if (reason === this.#lastRefusal) return;
    this.#lastRefusal = reason;
    const { peer, lane, log } = this.#options;
    log('warn', 'peer refused', { peer: peer.id, lane, reason });
  }

  #leave(): void {
    const state = this.#state;
    this.#state = { name: 'closed' };
    if (state.name === 'waiting') clearTimeout(state.timer);
    else if (state.name === 'probing') state.cancel();
    else if ('call' in state) state.call.close();
  }
}

/** Keeps the order. Messages that follow each other share a frame. */
function framesOf(due: readonly (PeerMessage | ReadyFrame)[]): Uint8Array[] {
  const frames: Uint8Array[] = [];
  const messages: PeerMessage[] = [];
  for (const item of due) {
    if (item.type !== 'frame') {
      messages.push(item);
      continue;
    }
    if (messages.length > 0) frames.push(encodePrefixedFrame(messages.splice(0)));
    frames.push(item.bytes);
  }
  if (messages.length > 0) frames.push(encodePrefixedFrame(messages));
  return frames;
}

function welcomeOf(reply: Uint8Array): Welcome | null {
  try {
    return decodeWelcome(reply);
  } catch {
    return null; // The program that answers there is no peer.
  }
}

export interface LaneStats {
  readonly lane: Lane;
  readonly state: State['name'];
  readonly queued: number;
  readonly queuedBytes: number;
  readonly pushed: number;
  readonly dropped: number;
  readonly vanished: number;
  readonly repeated: number;
  /** Counts the frames that were sent. */
  readonly frames: number;
  readonly frameBytes: number;
}
