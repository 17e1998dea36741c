import { setTimeout as sleep } from 'node:timers/promises';
import { WatchEventsRequestSchema } from '../proto/evenkeel/v1/ledger_pb.ts';
import { onAbort } from './abort.ts';
import type { RpcCall } from './connection/call.ts';
import { type CallEnd, GrpcStatus, unavailable } from './connection/call-end.ts';
import type { Connection } from './connection/connection.ts';
import { frame } from './connection/frames.ts';
import { decodeEvents, type WatchedEvent } from './decode-events.ts';
import { finalError, gaveUp, reasonOf } from './error.ts';
import { encodeRequest } from './messages.ts';
import type { EventBatch, NoteWatchOptions, WatchOptions } from './read-types.ts';
import { awaitOpen, type UnaryOptions } from './unary.ts';

const PATH = '/evenkeel.v1.Ledger/WatchEvents';
/**
 * The number of batches buffered for a slow reader, at which the stream is paused (backpressure).
 */
const WAITING_MAX = 4;
/**
 * A stream that stayed open for this time counts as healthy, even if the server had nothing to
 * send.
 */
const SERVED_MS = 1_000;
/** The maximum number of servers to try from one redirect. No unit has more replicas. */
const REDIRECTS_MAX = 8;
const TOO_OLD =
  "the server's release can't report when a watch has caught up, or doesn't support notes: upgrade the server";

/**
 * Streams the events of one unit, with failover. When a server is lost, the next one resumes after
 * the last event's cursor, so that no event is missed or repeated. A server without a replica of
 * the unit redirects to those that have one, even if they are not among the client's addresses.
 */
export class EventStream {
  readonly #options: UnaryOptions;
  readonly #waiting: EventBatch<WatchedEvent>[] = [];
  readonly #tellsCaughtUp: boolean;
  #isResumed = false;
  #watch: WatchOptions;
  #call: RpcCall | null = null;
  #wake: (() => void) | null = null;
  #error: Error | null = null;
  readonly #ending = new AbortController();
  readonly #forgetSignals: readonly (() => void)[];
  /**
   * When a server last delivered a message, or kept a stream open for SERVED_MS. The retry window
   * counts from here.
   */
  #servedMs = performance.now();

  constructor(options: UnaryOptions, watch: WatchOptions, { tellsCaughtUp = false } = {}) {
    this.#options = options;
    this.#tellsCaughtUp = tellsCaughtUp;
    this.#watch = watch;
    const signals = [options.signal, ...(watch.signal === undefined ? [] : [watch.signal])];
    this.#forgetSignals = signals.map((signal) => onAbort(signal, () => this.close()));
    if (signals.some(({ aborted }) => aborted)) this.close();
    else this.#run().catch((error: Error) => this.#fail(error));
  }

  /** Waits for the next batch of events. Returns null once the stream is closed and drained. */
  async next(): Promise<EventBatch<WatchedEvent> | null> {
    while (this.#waiting.length === 0) {
      if (this.#error !== null) throw this.#error;
      if (this.#closed) return null;
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
    this.#call?.resume();
    return this.#waiting.shift()!;
  }

  close(): void {
    if (this.#closed) return;
    this.#ending.abort();
    this.#call?.cancel();
    for (const forget of this.#forgetSignals) forget();
    this.#wake?.();
  }

  get #closed(): boolean {
    return this.#ending.signal.aborted;
  }

  async #run(): Promise<void> {
    const { servers, retryWindowMs } = this.#options;
    const { signal } = this.#ending;
    let order = servers.picker.from(servers.picker.pick(false));
    let isRenewed = false;
    let failures = 0;
    /** Redirect targets, which are tried before the next of the client's own addresses. */
    let named: readonly string[] = [];
    while (!this.#closed) {
      const isRedirect = named.length > 0;
      const address = named[0] ?? order[failures % order.length]!;
      const connection = servers.connection(address, failures);
      const startedMs = performance.now();
      const end =
        (await awaitOpen(connection, this.#servedMs + retryWindowMs, signal)) ??
        (await this.#readStream(connection, isRedirect));
      if (this.#closed) return;
      const wasServed = this.#servedMs >= startedMs;
      if (end.servers === undefined) this.#isResumed = true;
      // Renewed credentials get one retry, at the same server.
      isRenewed = (wasServed || !isRenewed) && end.isRenewable === true;
      if (isRenewed) continue;
      const final = finalError(end, address);
      const mayGoOn =
        servers.mayKnowKey(end, wasServed ? 0 : failures) || (end.isKeyUnknown && named.length > 1);
      if (final !== null && !mayGoOn) throw final;
      if (!isRedirect && end.servers === undefined)
        servers.failed(address, `${address}: ${end.details || 'the stream has ended'}`);
      if (wasServed) {
        if (!isRedirect) order = servers.picker.from(address);
        failures = 0;
      }
      // A redirect from a redirect target is ignored unless that has served, so that servers which
      // name each other can't cause a busy loop.
      const isHeeded = end.servers !== undefined && (wasServed || !isRedirect);
      named = isHeeded ? end.servers.slice(0, REDIRECTS_MAX) : named.slice(1);
      if (named.length > 0) continue;
      failures += 1;
      order = servers.picker.completed(order);
      const distrust = servers.distrust(failures);
      if (distrust !== null) throw gaveUp(false, distrust);
      if (performance.now() - this.#servedMs > retryWindowMs) {
        throw gaveUp(false, servers.annotate(reasonOf(address, end)));
      }
      await sleep(servers.delayMs(failures), null, { signal }).catch(() => {});
    }
  }

  /**
   * Reads one server's stream until it ends. A redirect target is not recorded as healthy, so the
   * client's other calls never move to it.
   */
  #readStream(connection: Connection, isRedirect: boolean): Promise<CallEnd> {
    if (this.#closed) return Promise.resolve(unavailable('closed'));
    const openedMs = performance.now();
    const message = encodeWatch(this.#watch, this.#tellsCaughtUp);
    return new Promise((resolve) => {
      const leave = () => {
        call.cancel();
        finish(unavailable('the server is shutting down'));
      };
      const finish = (end: CallEnd) => {
        connection.offGoAway(leave);
        this.#call = null;
        if (performance.now() - openedMs >= SERVED_MS) this.#servedMs = performance.now();
        resolve(end);
      };
      const call = connection.call(PATH, {
        onMessage: (message) => {
          this.#take(message, call);
          if (!isRedirect) this.#options.servers.succeeded(connection.address);
        },
        onEnd: (end) => finish(isTooOld(end) ? unavailable(TOO_OLD) : end),
      });
      connection.onGoAway(leave);
      this.#call = call;
      call.write(frame(message));
      call.finish();
    });
  }

  #take(message: Buffer, call: RpcCall): void {
    const batch = decodeEvents(message);
    this.#servedMs = performance.now();
    const cursor = batch.cursor ?? batch.events.at(-1)?.cursor;
    if (cursor !== undefined) this.#watch = { ...this.#watch, cursor };
    else if (!batch.isCaughtUp) return;
    this.#waiting.push({ ...batch, isResumed: this.#isResumed });
    this.#isResumed = false;
    if (this.#waiting.length >= WAITING_MAX) call.pause();
    this.#wake?.();
  }

  #fail(error: Error): void {
    this.#error = error;
    this.#wake?.();
  }
}

/**
 * Whether the server refused the watch because its release doesn't know `tell_caught_up` or
 * `notes`. During an upgrade, another server may.
 */
function isTooOld({ code, details }: CallEnd): boolean {
  return code === GrpcStatus.invalidArgument && /unknown field [45]\b/.test(details);
}

export function encodeWatch(
  { unit, after, cursor, notes }: WatchOptions & Partial<NoteWatchOptions>,
  tellCaughtUp = false,
): Buffer {
  const from = cursor === undefined ? { after } : { cursor };
  return encodeRequest(WatchEventsRequestSchema, { unit, ...from, tellCaughtUp, notes }, ['unit']);
}
