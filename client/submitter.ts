import { Pace, STREAM_PACE } from '../proto/flow/pace.ts';
import { BUNDLES_HEADER, BUNDLES_WITH_NOTES } from '../proto/trailers.ts';
import { onAbort } from './abort.ts';
import type { Call } from './connection/call.ts';
import { type CallEnd, GrpcStatus, isOwnRefusal } from './connection/call-end.ts';
import type { Connection } from './connection/connection.ts';
import { decodeStreamAnswer } from './decode.ts';
import { encodeTransfer } from './encode.ts';
import {
  abortedBy,
  ClientError,
  finalError,
  gaveUp,
  ignoreIfUnseen,
  isLastRefusal,
  isTurnedAway,
  NO_TURN,
  type Reason,
  reasonOf,
} from './error.ts';
import { type CallOptions, checkCallOptions } from './options.ts';
import type { Servers } from './servers.ts';
import { type StreamTransfer, streamMessages } from './stream-messages.ts';
import { traceOf, withTrace } from './trace.ts';
import type { NewTransfer, TransferResult } from './types.ts';

const PATH = '/evenkeel.v1.Ledger/SubmitTransfers';
/** The transfers of one turn are written in pieces of at most this many. */
const WRITE_TRANSFERS_MAX = 4_096;
/** Sent entries are removed from the queue in groups of this size. */
const COMPACT_AT = 4_096;
/** Copying a larger map would cost more than it spares the garbage collector. */
const RENEWED_SIZE_MAX = 16_384;
/** A message is not sent more often than this if servers answer it with a defect. */
const DEFECTS_MAX = 3;

/**
 * After a refused message this many are sent at a time, so that little is lost if more are refused.
 * The number grows with answers.
 */
const CAUTIOUS_WINDOW = 16;

/**
 * With this many transfers unanswered, new ones gather until they are half as many. Each write costs
 * the servers entries, flushes and messages, however few transfers it has. They gather for this
 * share of the time that answers take, and for this long at most.
 */
const GATHER_UNANSWERED_MIN = 1_024;
const GATHER_ANSWER_SHARE = 1 / 4;
const GATHER_MS_MAX = 50;

export interface SubmitterOptions {
  readonly servers: Servers;
  readonly retryWindowMs: number;
  readonly stallTimeoutMs: number;
  readonly maxInFlight: number;
  readonly bundles: boolean;
  readonly traceparent?: (() => string | undefined) | undefined;
}

interface Entry extends StreamTransfer {
  /** So many were submitted before it. */
  readonly serial: number;
  readonly promise: Promise<TransferResult>;
  readonly resolve: (result: TransferResult) => void;
  readonly reject: (error: Error) => void;
  readonly deadlineMs: number;
  /** Half of its time is over then. Until then it waits to be sent, however slow the answers are. */
  readonly halfwayMs: number;
  readonly onSent: (() => void) | undefined;
  /** A server had the message on an earlier stream, and did not answer. */
  mayBeDone: boolean;
  /** A stream has the message. */
  isSent: boolean;
  /** The time at which that stream got the message. */
  sentMs: number;
  /** The caller has given up, so an answer that still comes goes to nobody. */
  settled: boolean;
  defects: number;
}

interface Stream {
  readonly call: Call;
  /** Maps the number of each unanswered message to its entry, in the order of sending. */
  unanswered: Map<number, Entry>;
  /** Counts the messages modulo 2^32. */
  sent: number;
  readonly connection: Connection;
  readonly onLeaving: () => void;
  /** The server is about to end. It answers what it has, and gets nothing more. */
  leaving: boolean;
  answered: boolean;
  /** The last time at which an answer came, or none was due. */
  progressMs: number;
  /** The time at which the newest answered message was sent. */
  answeredSentMs: number;
}

/**
 * Sends single transfers over a SubmitTransfers stream. Many are in flight and are answered in
 * any order, so that a slow one, such as between units, delays no other. When the stream ends or
 * stalls, everything unanswered goes to the next server with the same bytes.
 *
 * The members of a group have a stream each, and take the writes in turn. They share the queue and
 * the window, so a write is as large as with one server. Only the current stream counts failures
 * and pauses. Any other that ends just gives its messages back to the queue.
 */
export class Submitter {
  readonly #options: SubmitterOptions;
  /** The entries from `#head` on are still to be sent, in the order of their serials. */
  #queue: Entry[] = [];
  #head = 0;
  #submitted = 0;
  readonly #streams = new Map<string, Stream>();
  /** The next write may go to another member. A retry stays until its server has answered. */
  #isTurnOver = true;
  /** A connection is being opened, or will be after a pause. */
  #connecting = false;
  #retryTimer: NodeJS.Timeout | null = null;
  /** Counts the tries without an answer in a row, beginning with the first of `#order`. */
  #failures = 0;
  #order: readonly string[];
  /** The last stream has ended for its credentials, and new ones get one try. */
  #isRenewed = false;
  #lastReason: Reason = { text: 'not connected yet' };
  /** Limits the messages in flight. */
  readonly #window: Pace;
  #flushScheduled = false;
  #writtenMs = 0;
  #gatherTimer: NodeJS.Timeout | null = null;
  #checkTimer: NodeJS.Timeout | null = null;
  #closed = false;

  constructor(options: SubmitterOptions) {
    this.#options = options;
    this.#order = options.servers.route.from();
    const max = options.maxInFlight;
    const { min, start } = STREAM_PACE;
    this.#window = new Pace({
      ...STREAM_PACE,
      min: Math.min(min, max),
      start: Math.min(start, max),
      max,
    });
  }

  submit(transfer: NewTransfer, balances: boolean, options: CallOptions): Promise<TransferResult> {
    let resolve!: Entry['resolve'];
    let reject!: Entry['reject'];
    const promise = new Promise<TransferResult>((resolves, rejects) => {
      resolve = resolves;
      reject = rejects;
    });
    const { retryWindowMs, traceparent } = this.#options;
    let encoded: Buffer;
    try {
      checkCallOptions(options);
      encoded = encodeTransfer(transfer);
      if (traceparent !== undefined) encoded = withTrace(encoded, traceOf(traceparent));
    } catch (error) {
      reject(error as Error);
      return promise;
    }
    const nowMs = performance.now();
    const leftMs = Math.min(retryWindowMs, options.timeoutMs ?? Infinity);
    const entry: Entry = {
      serial: this.#submitted,
      promise,
      encoded,
      hasNote: transfer.note !== undefined,
      balances,
      resolve,
      reject,
      deadlineMs: nowMs + leftMs,
      halfwayMs: nowMs + leftMs / 2,
      onSent: options.onSent,
      mayBeDone: false,
      isSent: false,
      sentMs: 0,
      settled: false,
      defects: 0,
    };
    this.#submitted += 1;
    this.#queue.push(entry);
    this.#limit(entry, options);
    this.#scheduleFlush();
    return promise;
  }

  /** Lets the caller end the wait for an answer. */
  #limit(entry: Entry, { signal, timeoutMs }: CallOptions): void {
    if (signal === undefined && timeoutMs === undefined) return;
    const end = (error: ClientError) => {
      entry.settled = true;
      entry.reject(error);
    };
    const mayBeDone = () => entry.mayBeDone || entry.isSent;
    const late = () =>
      mayBeDone() ? gaveUp(true, this.#lastReason) : gaveUp(false, this.#reasonToWait);
    const timer = timeoutMs !== undefined && setTimeout(() => end(late()), timeoutMs);
    const forgetSignal =
      signal !== undefined && onAbort(signal, () => end(abortedBy(signal.reason, mayBeDone())));
    const settled = () => {
      if (timer !== false) clearTimeout(timer);
      if (forgetSignal !== false) forgetSignal();
    };
    entry.promise.then(settled, settled);
  }

  /** The current server, which gets the next write. */
  get #address(): string {
    return this.#order[this.#failures % this.#order.length]!;
  }

  get #stream(): Stream | undefined {
    return this.#streams.get(this.#address);
  }

  get #inFlight(): number {
    let count = 0;
    for (const { unanswered } of this.#streams.values()) count += unanswered.size;
    return count;
  }

  /** The reason why messages in the queue are not sent yet. */
  get #reasonToWait(): Reason {
    return this.#stream?.answered === true ? NO_TURN : this.#lastReason;
  }

  /** Everything that is unanswered. */
  get promises(): Promise<unknown>[] {
    const sent = [...this.#streams.values()].flatMap(({ unanswered }) => [...unanswered.values()]);
    return [...sent, ...this.#queue.slice(this.#head)]
      .filter(({ settled }) => !settled)
      .map(({ promise }) => promise);
  }

  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    for (const address of this.#streams.keys()) this.#dropStream(address, false);
    const unanswered = this.#takeQueue();
    clearTimeout(this.#retryTimer ?? undefined);
    clearTimeout(this.#gatherTimer ?? undefined);
    clearInterval(this.#checkTimer ?? undefined);
    const error = new ClientError(
      'closed',
      'the client was closed before the answer; it may be booked: ask again with the same id',
    );
    for (const { promise, reject } of unanswered) {
      ignoreIfUnseen(promise);
      reject(error);
    }
  }

  get #isIdle(): boolean {
    return this.#head === this.#queue.length && this.#inFlight === 0;
  }

  #takeQueue(): Entry[] {
    const all = this.#queue.slice(this.#head);
    this.#queue = [];
    this.#head = 0;
    return all;
  }

  /** Sends everything that was submitted in one turn of the event loop together. */
  #scheduleFlush(): void {
    if (this.#flushScheduled) return;
    this.#flushScheduled = true;
    setImmediate(() => {
      this.#flushScheduled = false;
      this.#flush();
    });
  }

  #flush(): void {
    if (this.#closed || this.#isIdle) return;
    this.#checkTimer ??= setInterval(() => this.#check(), this.#checkEveryMs());
    if (this.#connecting || this.#head === this.#queue.length) return;
    if (this.#isTurnOver) this.#passTurn();
    const stream = this.#stream;
    if (stream === undefined) {
      void this.#connect();
      return;
    }
    if (stream.leaving) return;
    const nowMs = performance.now();
    clearTimeout(this.#gatherTimer ?? undefined);
    const gatherMs = this.#gatherMs(this.#inFlight, nowMs);
    this.#gatherTimer = gatherMs > 0 ? setTimeout(() => this.#flush(), Math.ceil(gatherMs)) : null;
    if (gatherMs > 0) return;
    if (stream.unanswered.size === 0) stream.progressMs = nowMs;
    let room = Math.floor(this.#window.limit) - this.#inFlight;
    const toTell: Entry[] = [];
    while (room > 0 && this.#head < this.#queue.length) {
      const piece: Entry[] = [];
      while (room > 0 && this.#head < this.#queue.length && piece.length < WRITE_TRANSFERS_MAX) {
        const entry = this.#queue[this.#head]!;
        this.#head += 1;
        if (entry.settled) continue;
        room -= 1;
        stream.unanswered.set(stream.sent, entry);
        stream.sent = (stream.sent + 1) >>> 0;
        entry.isSent = true;
        entry.sentMs = nowMs;
        if (entry.onSent !== undefined) toTell.push(entry);
        piece.push(entry);
      }
      if (piece.length === 0) break;
      const offer = this.#options.bundles ? stream.call.headers[BUNDLES_HEADER] : undefined;
      stream.call.write(streamMessages(piece, offer !== undefined, offer === BUNDLES_WITH_NOTES));
      this.#writtenMs = nowMs;
      this.#isTurnOver = stream.answered && this.#failures === 0;
    }
    stream.call.isWaiting = stream.unanswered.size > 0;
    if (this.#head >= COMPACT_AT || this.#head === this.#queue.length) {
      this.#queue.splice(0, this.#head);
      this.#head = 0;
    }
    // The function of a caller may do anything, such as close this client or throw, so it is called
    // last.
    for (const entry of toTell) tell(entry);
  }

  #passTurn(): void {
    const { route } = this.#options.servers;
    const member = route.member(true);
    if (member !== undefined) this.#order = route.from(member);
    this.#isTurnOver = false;
  }

  /** Gives the time for which the queue should still gather. It is sent at once unless that is above 0. */
  #gatherMs(unanswered: number, nowMs: number): number {
    const queued = this.#queue.length - this.#head;
    if (unanswered < GATHER_UNANSWERED_MIN || queued === 0 || 2 * queued >= unanswered) return 0;
    const pauseMs = Math.min(GATHER_MS_MAX, this.#window.answerMs * GATHER_ANSWER_SHARE);
    return this.#writtenMs + pauseMs - nowMs;
  }

  async #connect(): Promise<void> {
    this.#connecting = true;
    const { servers } = this.#options;
    const address = this.#address;
    const connection = servers.connection(address, this.#failures);
    try {
      await connection.open();
      if (!connection.opened) throw new Error('connection closed');
    } catch (error) {
      this.#failed(address, { text: `${address}: ${(error as Error).message}` });
      return;
    }
    if (this.#closed) return;
    this.#connecting = false;
    this.#openStream(connection);
    this.#flush();
  }

  #openStream(connection: Connection): void {
    const call = connection.call(PATH, {
      onMessage: (message) => this.#answered(message, stream),
      onEnd: (end) => this.#ended(end, stream),
    });
    const onLeaving = () => {
      stream.leaving = true;
      this.#options.servers.route.rest(connection.address);
      call.finish();
    };
    const stream: Stream = {
      call,
      unanswered: new Map(),
      sent: 0,
      connection,
      onLeaving,
      leaving: false,
      answered: false,
      progressMs: 0,
      answeredSentMs: 0,
    };
    connection.onLeaving(onLeaving);
    this.#streams.set(connection.address, stream);
    if (this.#failures === 0) this.#lastReason = { text: `${connection.address}: no answer yet` };
  }

  /**
   * Ends a server's stream, and queues again what that has not answered. `unprocessed` tells that
   * the server has not begun with any of it.
   */
  #dropStream(address: string, unprocessed: boolean): void {
    const stream = this.#streams.get(address);
    this.#streams.delete(address);
    stream?.call.cancel();
    stream?.connection.forgetLeaving(stream.onLeaving);
    const sent = [...(stream?.unanswered.values() ?? [])];
    stream?.unanswered.clear();
    for (const entry of sent) {
      entry.mayBeDone ||= !unprocessed;
      entry.isSent = false;
    }
    const waiting = [...sent, ...this.#takeQueue()].filter((entry) => !entry.settled);
    this.#queue = waiting.sort((a, b) => a.serial - b.serial);
  }

  #answered(message: Buffer, stream: Stream): void {
    const { messages, results } = decodeStreamAnswer(message);
    if (results.length < messages.length) throw new Error('answer without a result');
    const { unanswered } = stream;
    if (!messages.every((number) => unanswered.has(number)))
      throw new Error('an answer that matches no request');
    if (stream === this.#stream && (!stream.answered || this.#failures > 0)) {
      const { servers } = this.#options;
      servers.succeeded(this.#address);
      this.#order = servers.route.from(this.#address);
      this.#failures = 0;
      this.#isRenewed = false;
      this.#isTurnOver = true;
    }
    stream.answered = true;
    const nowMs = performance.now();
    const inFlight = this.#inFlight;
    messages.forEach((number, i) => {
      const entry = unanswered.get(number)!;
      this.#window.answered(1, inFlight - i, nowMs - entry.sentMs, nowMs);
      unanswered.delete(number);
      stream.answeredSentMs = Math.max(stream.answeredSentMs, entry.sentMs);
      if (!entry.settled) entry.resolve(results[i]!);
    });
    if (unanswered.size === 0) stream.call.isWaiting = false;
    stream.progressMs = nowMs;
    if (this.#head < this.#queue.length) this.#scheduleFlush();
  }

  #ended(end: CallEnd, stream: Stream): void {
    const { servers } = this.#options;
    const { address } = stream.connection;
    const reason = reasonOf(address, end);
    const refused = end.message;
    const isRenewed = (stream.answered || !this.#isRenewed) && end.isRenewable === true;
    if (stream === this.#stream) this.#isRenewed = isRenewed;
    if (end.code === GrpcStatus.ok && stream.leaving) {
      servers.failed(address, `${address}: the server is shutting down`);
      this.#reconnect(address, reason, { movesOn: true });
    } else if (!isRenewed && servers.mayKnowKey(end, this.#failures)) {
      this.#failed(address, reason, end.unprocessed);
    } else if (isTurnedAway(end) && refused === undefined) {
      this.#turnedAway(stream, end, reason, isRenewed);
    } else if (finalError(end, address) !== null) {
      this.#refuse(stream, refused, end);
      this.#reconnect(address, reason, { unprocessed: end.unprocessed === true });
    } else if (refused !== undefined && end.nothingDone === 'disk_full') {
      this.#refuseForDisk(stream, refused, end, reason);
    } else {
      if (refused !== undefined && isDefect(end.code))
        this.#countDefect(stream, refused, end.details);
      this.#failed(address, reason, end.unprocessed);
    }
  }

  /** The caller is refused, whatever it sends. That is final only at the beginning of a stream. */
  #turnedAway(stream: Stream, end: CallEnd, reason: Reason, isRenewed: boolean): void {
    const { address } = stream.connection;
    // A proxy refuses before it passes anything on. A server says so if it has begun nothing.
    const mayHaveBegun = !end.unprocessed && (stream.answered || isOwnRefusal(end));
    if (mayHaveBegun && !isRenewed && stream.answered) {
      this.#failed(address, reason);
      return;
    }
    this.#reconnect(address, reason, { unprocessed: !mayHaveBegun });
    if (stream.answered || isRenewed) return;
    this.#rejectAll((mayBeDone) => finalError(end, address, mayBeDone)!);
  }

  /** Very many entries may end here, so they share their errors. Later ones try all servers anew. */
  #rejectAll(errorOf: (mayBeDone: boolean) => ClientError): void {
    const [unknown, unbegun] = [errorOf(true), errorOf(false)];
    for (const { reject, mayBeDone } of this.#takeQueue()) reject(mayBeDone ? unknown : unbegun);
    this.#order = this.#options.servers.route.from(this.#address);
    this.#failures = 0;
  }

  /** Rejects messages with an error that no other try would change. */
  #refuse(stream: Stream, refused: number | undefined, end: CallEnd): void {
    const { unanswered } = stream;
    const isOfAll = unanswered.size === 1;
    const messages = refused !== undefined ? [refused] : isOfAll ? [...unanswered.keys()] : [];
    // The server did not name the message, so the next ones are sent one at a time.
    this.#window.cap(messages.length === 0 ? 1 : CAUTIOUS_WINDOW);
    for (const message of messages) {
      const mayBeDone = unanswered.get(message)?.mayBeDone;
      this.#reject(stream, message, finalError(end, stream.connection.address, mayBeDone)!);
    }
  }

  /**
   * Tries a message again whose server has no room. The refusal shows that this try has not booked
   * the message. Nothing is known of the other messages of the stream.
   */
  #refuseForDisk(stream: Stream, message: number, end: CallEnd, reason: Reason): void {
    const entry = stream.unanswered.get(message);
    const mayBeDone = entry?.mayBeDone ?? false;
    const delayMs = this.#noteFailure(stream.connection.address, reason);
    if (entry !== undefined && isLastRefusal(end, entry, delayMs)) {
      this.#reject(stream, message, gaveUp(mayBeDone, reason));
    }
    this.#reconnect(stream.connection.address, reason, { movesOn: true, delayMs });
    if (entry !== undefined) entry.mayBeDone = mayBeDone;
  }

  #reject(stream: Stream, message: number, error: ClientError): void {
    const entry = stream.unanswered.get(message);
    stream.unanswered.delete(message);
    if (entry?.settled === false) entry.reject(error);
  }

  /**
   * A message that no server can process must not end one stream after the other until its time is
   * over.
   */
  #countDefect(stream: Stream, message: number, details: string): void {
    const entry = stream.unanswered.get(message);
    if (entry === undefined) return;
    entry.defects += 1;
    if (entry.defects >= DEFECTS_MAX)
      this.#reject(stream, message, gaveUp(true, { text: details }));
  }

  #failed(address: string, reason: Reason, unprocessed = false): void {
    const delayMs = this.#noteFailure(address, reason);
    this.#reconnect(address, reason, { movesOn: true, delayMs, unprocessed });
    const distrust = this.#options.servers.distrust(this.#failures);
    if (distrust !== null) this.#rejectAll((mayBeDone) => gaveUp(mayBeDone, distrust));
  }

  /** Gives the pause before the next try. */
  #noteFailure(address: string, reason: Reason): number {
    const { servers } = this.#options;
    servers.failed(address, reason.text);
    return servers.delayMs(this.#failures + 1);
  }

  #reconnect(
    address: string,
    reason: Reason,
    { movesOn = false, delayMs = 0, unprocessed = false },
  ): void {
    this.#lastReason = this.#options.servers.explained(reason);
    this.#dropStream(address, unprocessed);
    if (address !== this.#address) {
      this.#scheduleFlush();
      return;
    }
    if (movesOn) this.#failures += 1;
    this.#isTurnOver = false;
    clearTimeout(this.#retryTimer ?? undefined);
    this.#connecting = !this.#closed;
    if (this.#closed) return;
    this.#retryTimer = setTimeout(() => {
      this.#connecting = false;
      this.#flush();
    }, delayMs);
  }

  #check(): void {
    const nowMs = performance.now();
    this.#expire(nowMs);
    if (this.#isIdle) {
      clearInterval(this.#checkTimer ?? undefined);
      this.#checkTimer = null;
      return;
    }
    for (const stream of this.#streams.values()) this.#checkStream(stream, nowMs);
  }

  #checkStream(stream: Stream, nowMs: number): void {
    const [oldest] = stream.unanswered.values();
    if (oldest === undefined) return;
    // A map that has grown old in V8 keeps its former members alive until the next full collection.
    if (stream.unanswered.size <= RENEWED_SIZE_MAX) stream.unanswered = new Map(stream.unanswered);
    // If later messages are answered, another server may reach what this one does not. A busy
    // server is slow with all of them, and asking it again would only add load.
    const silentMs = nowMs - stream.progressMs;
    const overtakenMs = stream.answeredSentMs - oldest.sentMs;
    const limitMs = this.#timeoutMs(this.#options.stallTimeoutMs);
    if (Math.max(silentMs, overtakenMs) > limitMs) {
      const { address } = stream.connection;
      this.#failed(address, { text: `${address}: no answer for ${Math.round(limitMs)} ms` });
    }
  }

  /**
   * Gives up entries whose time is over. The queue is in the order of deadlines, but for those
   * with an earlier one of their own, which a timer ends. Those on a stream keep their place for a
   * late answer. The others are never sent, and neither are those that could have no answer in time.
   */
  #expire(nowMs: number): void {
    for (const { unanswered } of this.#streams.values()) {
      for (const entry of unanswered.values()) {
        if (entry.settled || entry.deadlineMs > nowMs) continue;
        entry.reject(gaveUp(true, this.#lastReason));
        entry.settled = true;
      }
    }
    const isSlow = this.#stream?.answered === true;
    const untilMs = isSlow ? nowMs + this.#window.answerMsLikely : nowMs;
    // Very many entries may end here, so they share one error, with one stack.
    let unbegun: ClientError | null = null;
    for (; this.#head < this.#queue.length; this.#head += 1) {
      const entry = this.#queue[this.#head]!;
      if (entry.deadlineMs > untilMs || entry.halfwayMs > nowMs) break;
      if (entry.mayBeDone) entry.reject(gaveUp(true, this.#lastReason));
      else {
        unbegun ??= gaveUp(false, this.#reasonToWait);
        entry.reject(unbegun);
      }
      entry.settled = true;
    }
  }

  #timeoutMs(baseMs: number): number {
    return this.#options.servers.timeoutMs(baseMs, this.#failures);
  }

  #checkEveryMs(): number {
    return Math.min(100, this.#options.stallTimeoutMs / 4);
  }
}

/**
 * Tells whether the server has failed at the message itself. It has not if it was away or busy, or
 * if the call was cut off.
 */
function isDefect(code: number): boolean {
  return code !== GrpcStatus.unavailable && code !== GrpcStatus.resourceExhausted;
}

/** If the caller's own function throws, the caller gets that error. */
function tell(entry: Entry): void {
  try {
    entry.onSent?.();
  } catch (error) {
    if (!entry.settled) entry.reject(error as Error);
    entry.settled = true;
  }
}
