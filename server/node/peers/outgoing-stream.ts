import type { Socket } from 'node:net';
import { status } from '@grpc/grpc-js';
import type { ServerId } from '../../../consensus/types.ts';
import type { LogLine } from '../../core/log-line.ts';
import type { Lane, PeerMessage } from '../../core/peers/messages.ts';
import type { DialTarget } from '../../system/net/dial.ts';
import { type EmulatedLink, PERFECT_LINK } from '../../system/net/emulation.ts';
import type { ServerTls } from '../../system/tls/server-tls.ts';
import { encodePrefixedFrame, sizeBound } from './encode-frame.ts';
import { compressed, type StreamEnd } from './grpc-wire.ts';
import { decodeWelcome, type PeerWelcome, saysOtherDisk } from './handshake.ts';
import {
  BACKOFF_MS_MAX,
  BACKOFF_MS_MIN,
  FRAME_BYTES_MAX,
  HELD_UNCONNECTED_MS,
  MESSAGE_BYTES_MAX,
  SILENT_POLL_MS,
  UNWRITTEN_BYTES_MAX,
} from './limits.ts';
import { LinkQueue, type QueueCounts } from './link-queue.ts';
import { OutgoingCall } from './outgoing-call.ts';
import { probeTcp } from './probe.ts';
import { StreamCompression } from './stream-compression.ts';

export interface OutgoingStreamOptions {
  readonly lane: Lane;
  readonly peer: DialTarget & { readonly id: ServerId };
  readonly tls: ServerTls | null;
  /** Returns the encoded handshake, which is the first frame on each connection. */
  hello(): Uint8Array;
  /**
   * Returns why this server refuses the peer process that has accepted its handshake, or null if it
   * doesn't.
   */
  refusalOf(welcome: PeerWelcome): string | null;
  readonly queueBytesMax: number;
  readonly nowMs: () => number;
  /** Returns the total time that this thread's event loop has been idle, in ms. */
  readonly idleMs: () => number;
  readonly random: () => number;
  readonly log: LogLine;
  /** Called when the peer has accepted the handshake. */
  onOpen(): void;
  /** Called when an open connection has ended. */
  onLost(): void;
  /**
   * Called when the peer's machine refuses the TCP connection, which means that its process is
   * dead.
   */
  onRefused(): void;
  /**
   * Called when the peer refuses this server for good, for having another disk than before. A
   * peer of release 0.5.0 also does so for a shorter log.
   */
  onDisowned(reason: string): void;
  /**
   * Called with the text of a peer's refusal. Returns true if it has a valid notice that a disaster
   * promotion has superseded this server's cluster.
   */
  readonly isSupersededBy?: (refusal: string) => boolean;
  /**
   * Called when the connection has opened or finished a write, so that `nextDueMs` may have
   * changed.
   */
  onProgress(): void;
}

/**
 * The connection state of an outgoing peer stream:
 * - `closed`: not started, or shut down;
 * - `waiting`: backing off before the next attempt;
 * - `probing`: opening the TCP connection;
 * - `opening`: awaiting the response to the handshake;
 * - `open`: sending messages.
 */
type State =
  | { readonly name: 'closed' }
  | { readonly name: 'waiting'; readonly timer: NodeJS.Timeout }
  | { readonly name: 'probing'; readonly cancel: () => void }
  | { readonly name: 'opening'; readonly call: OutgoingCall }
  | { readonly name: 'open'; readonly call: OutgoingCall };

/**
 * A message that is already encoded and compressed as its own frame. That happens before queueing,
 * so that the queue and an emulated link count the bytes really sent.
 */
interface EncodedFrame {
  readonly type: 'frame';
  readonly bytes: Uint8Array;
}

/**
 * Sends the messages of one traffic class to one peer, through a bounded queue and a connection
 * that is reopened with exponential backoff whenever it ends.
 */
export class OutgoingStream {
  #options: OutgoingStreamOptions;
  readonly #queue: LinkQueue<PeerMessage | EncodedFrame>;
  readonly #compression = new StreamCompression();
  #state: State = { name: 'closed' };
  #backoffMs = BACKOFF_MS_MIN;
  #link: EmulatedLink = PERFECT_LINK;
  /**
   * Whether the emulated network blocks at least one direction. No new connection is attempted
   * then, and the peer's death goes unnoticed.
   */
  #isPartitioned = false;
  /** Bytes written to the transport that the kernel has not accepted yet. */
  #unwrittenBytes = 0;
  #frames = 0;
  #frameBytes = 0;
  #lastRefusal = '';
  #hasFailed = false;

  constructor(options: OutgoingStreamOptions) {
    this.#options = options;
    this.#queue = new LinkQueue({ bytesMax: options.queueBytesMax, random: options.random });
  }

  get isOpen(): boolean {
    return this.#state.name === 'open';
  }

  /**
   * Whether the first attempt to reach the peer is still in progress. False during an emulated
   * partition.
   */
  get isUntried(): boolean {
    const { name } = this.#state;
    return !this.#hasFailed && !this.#isPartitioned && name !== 'open' && name !== 'closed';
  }

  /**
   * The reason for the last refusal: by the peer, by this server, or because another program
   * answered. Empty once a handshake has succeeded.
   */
  get refusal(): string {
    return this.#lastRefusal;
  }

  stats(): StreamStats {
    return {
      lane: this.#options.lane,
      state: this.#state.name,
      queued: this.#queue.size,
      queuedBytes: this.#queue.bytes,
      ...this.#queue.counts,
      frames: this.#frames,
      frameBytes: this.#frameBytes,
    };
  }

  start(): void {
    this.#wait(0);
  }

  setLink(link: EmulatedLink, silent: boolean): void {
    const nowMs = this.#options.nowMs();
    this.#link = link;
    this.#isPartitioned = silent;
    this.#queue.relink(nowMs, link);
    this.flush(nowMs);
  }

  /** Connects to the peer's new address. */
  moveTo(address: string): void {
    this.#options = { ...this.#options, peer: { ...this.#options.peer, address } };
    this.reconnect();
    this.dialNow();
  }

  /** Ends a backoff early, because the peer is known to be back. */
  dialNow(): void {
    if (this.#state.name === 'waiting') this.#wait(0);
  }

  /** Closes the connection and opens a new one. Does nothing unless it is open. */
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

  /**
   * Sends the queued messages that are due, in as few frames as possible, until backpressure stops
   * it.
   */
  flush(nowMs: number): void {
    while (this.#state.name === 'open' && this.#unwrittenBytes < UNWRITTEN_BYTES_MAX) {
      const due = this.#queue.take(nowMs, this.#link, FRAME_BYTES_MAX);
      if (due.length === 0) return;
      for (const frame of framesOf(due)) this.#write(frame);
    }
  }

  /**
   * Returns the time at which to call `flush` again. Null if there is nothing to send, or the
   * stream is waiting for the peer.
   */
  nextDueMs(): number | null {
    if (!this.isOpen || this.#unwrittenBytes >= UNWRITTEN_BYTES_MAX) return null;
    return this.#queue.nextDueMs(this.#link);
  }

  close(): void {
    this.#disconnect();
    this.#state = { name: 'closed' };
    this.#queue.clear();
  }

  /**
   * Returns the message as a compressed frame of its own. Returns null if compression wouldn't pay,
   * or no connection is open.
   */
  #compress(message: PeerMessage, bytes: number, nowMs: number): EncodedFrame | null {
    if (this.#state.name !== 'open') return null;
    // On an emulated link a backlog shows in the queue, whereas on a real one it shows in slow
    // writes.
    const { bandwidthBytesPerSecond: bandwidth, delayMs } = this.#link;
    if (bandwidth > 0)
      this.#compression.recordWait((this.#queue.bytes / bandwidth) * 1e3 - delayMs, nowMs);
    if (!this.#compression.shouldCompress(message, bytes, nowMs)) return null;
    const raw = encodePrefixedFrame([message]);
    return { type: 'frame', bytes: compressed(raw) };
  }

  #write(frame: Uint8Array): void {
    const state = this.#state;
    if (state.name !== 'open') throw new Error('a frame for a peer stream that is not open');
    this.#unwrittenBytes += frame.length;
    this.#frames += 1;
    this.#frameBytes += frame.length;
    const idleMs = this.#options.idleMs();
    state.call.write(frame, () => {
      if (this.#state !== state) return; // That connection has ended, and the count belongs to a new one.
      this.#unwrittenBytes -= frame.length;
      const nowMs = this.#options.nowMs();
      // Count only idle time: a busy thread is late to see a finished write, and LZ4 would make it
      // busier.
      this.#compression.recordWait(this.#options.idleMs() - idleMs, nowMs);
      this.flush(nowMs);
      this.#options.onProgress();
    });
  }

  #wait(delayMs: number): void {
    this.#disconnect();
    const timer = setTimeout(() => this.#probe(), delayMs);
    this.#state = { name: 'waiting', timer };
  }

  /**
   * Schedules the next connection attempt with exponential backoff. Jitter keeps the cluster's
   * servers from all retrying at once.
   */
  #backOff(): void {
    this.#hasFailed = true;
    const waitMs = this.#backoffMs * (0.5 + 0.5 * this.#options.random());
    this.#backoffMs = Math.min(this.#backoffMs * 2, BACKOFF_MS_MAX);
    this.#wait(waitMs);
  }

  #probe(): void {
    if (this.#isPartitioned) {
      // Neither a response nor a refusal would get through the emulated partition.
      this.#wait(SILENT_POLL_MS);
      return;
    }
    const { cancel } = probeTcp(this.#options.peer.address, (result) => {
      if (typeof result !== 'string') {
        this.#open(result);
        return;
      }
      this.#backOff();
      if (result === 'refused' && !this.#isPartitioned) this.#options.onRefused();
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
    // A server that has taken over the peer's address may know that this one was rolled back.
    const ownRefusal = welcome && this.#options.refusalOf(welcome);
    const refusal =
      welcome?.serverId === peer.id
        ? ownRefusal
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
    this.flush(nowMs);
    this.#options.onProgress();
  }

  #ended(end: StreamEnd): void {
    const { peer, lane, log } = this.#options;
    const wasOpen = this.isOpen;
    log('debug', 'peer stream ended', { peer: peer.id, lane, wasOpen, reason: end.details });
    if (end.code === status.FAILED_PRECONDITION) {
      if (this.#options.isSupersededBy?.(end.details) !== true) this.#refuse(end.details);
      if (saysOtherDisk(end)) this.#options.onDisowned(end.details);
      this.#backoffMs = BACKOFF_MS_MAX;
    }
    // The peer could not decode a message from this server, and the next may be just as bad.
    const wasWrong = end.code === status.INVALID_ARGUMENT;
    if (wasWrong) {
      this.#refuse(end.details);
      this.#backoffMs = BACKOFF_MS_MAX;
    }
    // Reconnect at once after losing an open connection, because followers are waiting to learn
    // whether the peer's process is dead.
    if (wasOpen && !wasWrong) this.#wait(0);
    else this.#backOff();
    if (wasOpen) this.#options.onLost();
  }

  /**
   * Records and logs a refusal. A repeated reason is logged only once, because a misconfiguration
   * fails every attempt.
   */
  #refuse(reason: string): void {
    if (reason === this.#lastRefusal) return;
    this.#lastRefusal = reason;
    const { peer, lane, log } = this.#options;
    log('warn', 'peer refused', { peer: peer.id, lane, reason });
  }

  #disconnect(): void {
    const state = this.#state;
    this.#state = { name: 'closed' };
    if (state.name === 'waiting') clearTimeout(state.timer);
    else if (state.name === 'probing') state.cancel();
    else if ('call' in state) state.call.close();
  }
}

/** Encodes queued items into frames, in order. Consecutive uncompressed messages share a frame. */
function framesOf(due: readonly (PeerMessage | EncodedFrame)[]): Uint8Array[] {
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

function welcomeOf(reply: Uint8Array): PeerWelcome | null {
  try {
    return decodeWelcome(reply);
  } catch {
    return null; // The program at that address is not a peer.
  }
}

export interface StreamStats extends Readonly<QueueCounts> {
  readonly lane: Lane;
  readonly state: State['name'];
  readonly queued: number;
  readonly queuedBytes: number;
  /** Number of frames sent. */
  readonly frames: number;
  readonly frameBytes: number;
}
