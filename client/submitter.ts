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
  readonly promise: Promise<TransferResult>;
  readonly resolve: (result: TransferResult) => void;
  readonly reject: (error: Error) => void;
  readonly deadlineMs: number;
  readonly onSent: (() => void) | undefined;
  /** A server had the message on an earlier stream, and did not answer. */
  mayBeDone: boolean;
  /** The current stream has the message. */
  isSent: boolean;
  /** The time at which the current stream got the message. */
  sentMs: number;
  /** The caller has given up, so an answer that still comes goes to nobody. */
  settled: boolean;
  defects: number;
}

interface Stream {
  readonly call: Call;
  /**
   * Maps the number of each unanswered message to its entry, in the order in which they were
   * submitted.
   */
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
 * Sends single transfers over one SubmitTransfers stream. Many are in flight and are answered in
 * any order, so that a slow one, such as between units, delays no other. When the stream ends or
 * stalls, everything unanswered goes to the next server with the same bytes.
 */
export class Submitter {
  readonly #options: SubmitterOptions;
  /**
   * The entries from `#head` on are still to be sent on the current stream. All of them were
   * submitted after those that the stream has.
   */
  #queue: Entry[] = [];
  #head = 0;
  #stream: Stream | null = null;
  /** A connection is being opened, or will be after a pause. */
  #connecting = false;
  #retryTimer: NodeJS.Timeout | null = null;
  /** Counts the tries without an answer in a row, beginning with the address at `#start`. */
  #failures = 0;
  #start: number;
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
    this.#start = options.servers.preferred;
    const max = options.maxInFlight;
    const { answerMsMax, min, start } = STREAM_PACE;
    this.#window = new Pace({
      answerMsMax,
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
    const entry: Entry = {
      promise,
      encoded,
      hasNote: transfer.note !== undefined,
      balances,
      resolve,
      reject,
      deadlineMs: performance.now() + Math.min(retryWindowMs, options.timeoutMs ?? Infinity),
      onSent: options.onSent,
      mayBeDone: false,
      isSent: false,
      sentMs: 0,
      settled: false,
      defects: 0,
    };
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

  /** The reason why messages in the queue are not sent yet. */
  get #reasonToWait(): Reason {
    return this.#stream?.answered === true ? NO_TURN : this.#lastReason;
  }

  /** Everything that is unanswered. */
  get promises(): Promise<unknown>[] {
    const sent = this.#stream?.unanswered.values() ?? [];
    return [...sent, ...this.#queue.slice(this.#head)]
      .filter(({ settled }) => !settled)
      .map(({ promise }) => promise);
  }

  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    const unanswered = this.#takeAll();
    this.#dropStream();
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
    return this.#head === this.#queue.length && (this.#stream?.unanswered.size ?? 0) === 0;
  }

  /** Removes everything that is unanswered, and gives it in the order in which it was submitted. */
  #takeAll(): Entry[] {
    const sent = this.#stream?.unanswered;
    const all = [...(sent?.values() ?? []), ...this.#queue.slice(this.#head)];
    sent?.clear();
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
    const stream = this.#stream;
    if (stream === null) {
      if (!this.#connecting) void this.#connect();
      return;
    }
    if (stream.leaving) return;
    const nowMs = performance.now();
    clearTimeout(this.#gatherTimer ?? undefined);
    const gatherMs = this.#gatherMs(stream.unanswered.size, nowMs);
    this.#gatherTimer = gatherMs > 0 ? setTimeout(() => this.#flush(), Math.ceil(gatherMs)) : null;
    if (gatherMs > 0) return;
    if (stream.unanswered.size === 0) stream.progressMs = nowMs;
    let room = Math.floor(this.#window.limit) - stream.unanswered.size;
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
    const address = servers.address(this.#start, this.#failures);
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
    this.#stream = stream;
    if (this.#failures === 0) this.#lastReason = { text: `${connection.address}: no answer yet` };
  }

  #dropStream(): void {
    this.#stream?.call.cancel();
    this.#stream?.connection.forgetLeaving(this.#stream.onLeaving);
    this.#stream = null;
  }

  #answered(message: Buffer, stream: Stream): void {
    if (this.#stream !== stream) return;
    const { messages, results } = decodeStreamAnswer(message);
    if (results.length < messages.length) throw new Error('answer without a result');
    const { unanswered } = stream;
    if (!messages.every((number) => unanswered.has(number)))
      throw new Error('an answer that matches no request');
    if (!stream.answered) {
      stream.answered = true;
      this.#failures = 0;
      this.#start = this.#options.servers.succeeded(stream.connection.address);
    }
    const nowMs = performance.now();
    messages.forEach((number, i) => {
      const entry = unanswered.get(number)!;
      this.#window.answered(1, unanswered.size, nowMs - entry.sentMs, nowMs);
      unanswered.delete(number);
      stream.answeredSentMs = Math.max(stream.answeredSentMs, entry.sentMs);
      if (!entry.settled) entry.resolve(results[i]!);
    });
    if (unanswered.size === 0) stream.call.isWaiting = false;
    stream.progressMs = nowMs;
    if (this.#head < this.#queue.length) this.#scheduleFlush();
  }

  #ended(end: CallEnd, stream: Stream): void {
    if (this.#stream !== stream) return;
    const { servers } = this.#options;
    const { address } = stream.connection;
    const reason = reasonOf(address, end);
    const refused = end.message;
    this.#isRenewed = (stream.answered || !this.#isRenewed) && end.isRenewable === true;
    if (end.code === GrpcStatus.ok && stream.leaving) {
      this.#failures += 1;
      servers.failed(address, `${address}: the server is shutting down`);
      this.#reconnect(reason, 0);
    } else if (!this.#isRenewed && servers.mayKnowKey(end, this.#failures)) {
      this.#failed(address, reason, end.unprocessed);
    } else if (isTurnedAway(end) && refused === undefined) {
      this.#turnedAway(stream, end, reason);
    } else if (finalError(end, address) !== null) {
      this.#refuse(stream, refused, end);
      this.#reconnect(reason, 0, end.unprocessed);
    } else if (refused !== undefined && end.nothingDone === 'disk_full') {
      this.#refuseForDisk(stream, refused, end, reason);
    } else {
      if (refused !== undefined && isDefect(end.code))
        this.#countDefect(stream, refused, end.details);
      this.#failed(address, reason, end.unprocessed);
    }
  }

  /** The caller is refused, whatever it sends. That is final only at the beginning of a stream. */
  #turnedAway(stream: Stream, end: CallEnd, reason: Reason): void {
    const { address } = stream.connection;
    // A proxy refuses before it passes anything on. A server says so if it has begun nothing.
    const mayHaveBegun = !end.unprocessed && (stream.answered || isOwnRefusal(end));
    if (mayHaveBegun && !this.#isRenewed && stream.answered) {
      this.#failed(address, reason);
      return;
    }
    this.#reconnect(reason, 0, !mayHaveBegun);
    if (stream.answered || this.#isRenewed) return;
    this.#rejectAll((mayBeDone) => finalError(end, address, mayBeDone)!);
  }

  /** Very many entries may end here, so they share their errors. Later ones try all servers anew. */
  #rejectAll(errorOf: (mayBeDone: boolean) => ClientError): void {
    const [unknown, unbegun] = [errorOf(true), errorOf(false)];
    for (const { reject, mayBeDone } of this.#takeAll()) reject(mayBeDone ? unknown : unbegun);
    this.#start += this.#failures;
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
    this.#reconnect(reason, delayMs);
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
    this.#reconnect(reason, this.#noteFailure(address, reason), unprocessed);
    const distrust = this.#options.servers.distrust(this.#failures);
    if (distrust !== null) this.#rejectAll((mayBeDone) => gaveUp(mayBeDone, distrust));
  }

  /** Gives the pause before the next try. */
  #noteFailure(address: string, reason: Reason): number {
    const { servers } = this.#options;
    this.#failures += 1;
    servers.failed(address, reason.text);
    return servers.delayMs(this.#failures);
  }

  /** `unprocessed` tells that the server has not begun with any unanswered message. */
  #reconnect(reason: Reason, delayMs: number, unprocessed = false): void {
    this.#lastReason = this.#options.servers.explained(reason);
    for (const entry of this.#stream?.unanswered.values() ?? []) {
      entry.mayBeDone ||= !unprocessed;
      entry.isSent = false;
    }
    this.#queue = this.#takeAll().filter((entry) => !entry.settled);
    this.#dropStream();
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
    const stream = this.#stream;
    const [oldest] = stream?.unanswered.values() ?? [];
    if (stream === null || oldest === undefined) return;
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
   * Gives up entries whose time is over. Entries are in the order of their deadlines, but for those
   * with an earlier one of their own, which a timer ends. Those on the stream keep their place for a
   * late answer. The others are never sent, and neither are those that could have no answer in time.
   */
  #expire(nowMs: number): void {
    for (const entry of this.#stream?.unanswered.values() ?? []) {
      if (entry.deadlineMs > nowMs) break;
      if (!entry.settled) entry.reject(gaveUp(true, this.#lastReason));
      entry.settled = true;
    }
    const isSlow = this.#stream?.answered === true;
    const likelyMs = Math.min(this.#window.answerMsLikely, this.#options.retryWindowMs / 2);
    const untilMs = isSlow ? nowMs + likelyMs : nowMs;
    // Very many entries may end here, so they share one error, with one stack.
    let unbegun: ClientError | null = null;
    for (; this.#head < this.#queue.length; this.#head += 1) {
      const entry = this.#queue[this.#head]!;
      if (entry.deadlineMs > untilMs) break;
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
