import http2 from 'node:http2';
import { connect, type Socket } from 'node:net';
import { connect as connectTls, type SecureContext } from 'node:tls';
import type { PauseHistory } from '../../proto/flow/pause-history.ts';
import { ANY_CLUSTER, ClusterHeader, TRACE_HEADER } from '../../proto/trailers.ts';
import { isTurnedAway } from '../error.ts';
import { TIMER_MS_MAX } from '../options.ts';
import type { OwnCluster, Succession } from '../own-cluster.ts';
import { hostAndPort } from './address.ts';
import { Call, type CallEvents } from './call.ts';
import { type CallEnd, GrpcStatus } from './call-end.ts';
import { frame } from './frames.ts';
import { Keepalive } from './keepalive.ts';
import { type ClientTls, distrustOf } from './tls.ts';
import type { ClientToken } from './token.ts';

/**
 * This is gRPC over one HTTP/2 connection, with only what the client needs. Compared with grpc-js
 * it writes many messages at once, notices a lost server at once, and takes a fourth of the CPU for
 * a message.
 */

/** A server may send this much before the client reads it. */
const WINDOW_BYTES = 4 << 20;
/** Every server answers this call at once, even if with an error. */
const HEALTH_CHECK = '/grpc.health.v1.Health/Check';
const NOT_SERVING = Buffer.from([0x08, 2]);

export interface ConnectionOptions {
  readonly address: string;
  /**
   * The machine must take the connection within this time. A machine that is gone, or a firewall,
   * gives no answer to the attempt.
   */
  readonly connectTimeoutMs: number;
  /** A server that stands is judged by `Keepalive` with this time. */
  readonly silenceTimeoutMs: number;
  readonly pauses: PauseHistory<string>;
  readonly tls?: ClientTls | undefined;
  readonly token?: ClientToken | undefined;
  readonly cluster: OwnCluster;
  /** The server has answered as the successor of the client's cluster. */
  readonly onSucceeded: (succession: Succession) => void;
  /** The server belongs to another cluster. */
  readonly onForeign: (reason: string) => void;
  /** Called when the opening is over. `distrust` says why the server is not believed, if so. */
  onTried?(distrust: string | null): void;
  /** Called once, when no new call may be started on this connection. */
  onUnusable(): void;
}

export class Connection {
  readonly #options: ConnectionOptions;
  /**
   * The session never closes a socket whose other side is silent, so the connection does that
   * itself.
   */
  readonly #socket: Socket;
  readonly #session: http2.ClientHttp2Session;
  readonly #shown: SecureContext | undefined;
  readonly #pulse: Keepalive;
  readonly #opening: Promise<void>;
  readonly #onLeaving = new Set<() => void>();
  #opened = false;
  #usable = true;
  #isForeign = false;
  #distrust: string | null = null;
  /** Only the first reason is the cause of the loss. */
  #lostReason: string | null = null;

  constructor(options: ConnectionOptions) {
    const { address, silenceTimeoutMs, connectTimeoutMs } = options;
    this.#options = options;
    const target = hostAndPort(address);
    const secure = options.tls?.optionsFor(target.host);
    this.#shown = secure?.secureContext;
    this.#socket = (secure ? connectTls({ ...target, ...secure }) : connect(target)).setNoDelay();
    this.#socket.once('error', (error) => {
      this.#distrust = distrustOf(this.#socket, error);
      this.#lostReason ??= this.#distrust;
    });
    this.#session = http2.connect(`${secure ? 'https' : 'http'}://${address}`, {
      createConnection: () => this.#socket,
      settings: { initialWindowSize: WINDOW_BYTES, enablePush: false },
      // `maxInFlight` and the callers' own batches bound the queue, so Node's default of 10 MB
      // doesn't apply.
      maxSessionMemory: Number.MAX_SAFE_INTEGER,
    });
    this.#pulse = new Keepalive({
      session: this.#session,
      socket: this.#socket,
      silenceTimeoutMs,
      pauses: options.pauses,
      address,
      ask: () => this.#checkHealth(),
      onDead: () => this.destroy(`silent for ${silenceTimeoutMs} ms`),
    });
    const timer = setTimeout(
      () => this.destroy(`no connection within ${connectTimeoutMs} ms`),
      connectTimeoutMs,
    );
    let hasSettings = false;
    this.#opening = new Promise((resolve, reject) => {
      this.#session.once('connect', () => {
        clearTimeout(timer);
        if (!this.#usable) return;
        this.#session.setLocalWindowSize(WINDOW_BYTES);
        // A machine takes connections even for a process that hangs. A server that lives speaks
        // first.
        this.#pulse.wait();
      });
      this.#session.once('remoteSettings', () => {
        this.#pulse.served();
        hasSettings = true;
        const open = () => {
          this.#opened = true;
          resolve();
        };
        if (options.cluster.mustAsk) this.#askForCluster(open);
        else open();
      });
      this.#session.on('close', () => {
        clearTimeout(timer);
        this.destroy(
          hasSettings
            ? 'connection closed'
            : 'the connection closed before any HTTP/2 data arrived',
        );
        reject(new Error(this.#lostReason!));
      });
    });
    const tried = () => {
      if (!this.#isForeign) options.onTried?.(this.#distrust);
    };
    this.#opening.then(tried, tried);
    this.#session.on('error', (error) => this.#lose(textOf(error)));
    this.#session.on('goaway', (code, _, text) => {
      if (code !== http2.constants.NGHTTP2_NO_ERROR) {
        this.#lose(`the server hung up with HTTP/2 code ${code}: ${text?.toString() ?? ''}`);
      }
      this.#becomeUnusable();
      for (const callback of this.#onLeaving) callback();
    });
  }

  get address(): string {
    return this.#options.address;
  }

  /** Tells whether a call can start now. */
  get opened(): boolean {
    if (this.#options.token?.isReady === false) return false;
    return this.#opened && !this.#session.closed && !this.#session.destroyed;
  }

  /**
   * Rejects with the reason if the connection can't be opened. It may have ended again by the time
   * this resolves.
   */
  async open(): Promise<void> {
    await this.#opening;
    await this.#options.token?.ready();
  }

  /** Rejects unless the server says in time that it is serving, or a proxy refuses the question. */
  async expectServing(): Promise<void> {
    await this.open();
    await new Promise<void>((resolve, reject) => {
      const fail = (reason: string) => {
        clearTimeout(timer);
        call.cancel();
        reject(new Error(reason));
      };
      const call = this.#checkHealth({
        onMessage: (status) => {
          if (status.equals(NOT_SERVING)) fail('the server says that it is not serving');
        },
        onEnd: (end) => {
          clearTimeout(timer);
          if (end.code === GrpcStatus.ok || isTurnedAway(end)) resolve();
          else fail(end.details);
        },
      });
      call.isWaiting = true;
      const timer = setTimeout(() => fail('no answer to a health check'), this.#questionMs).unref();
    });
  }

  /** A health check may take this long. The pulse finds a silent server sooner. */
  get #questionMs(): number {
    return Math.min(2 * this.#options.connectTimeoutMs, TIMER_MS_MAX);
  }

  /** Starts a call. The server is told `timeoutMs`. */
  call(path: string, events: CallEvents, timeoutMs?: number, trace?: string): Call {
    const call = this.#call(path, events, timeoutMs, undefined, trace);
    call.isWaiting = true;
    return call;
  }

  #call(path: string, events: CallEvents, timeoutMs?: number, meant?: string, trace = ''): Call {
    const { cluster, onSucceeded, onForeign } = this.#options;
    const sentCluster = meant ?? cluster.header;
    const headers: http2.OutgoingHttpHeaders = {
      ':method': 'POST',
      ':path': path,
      te: 'trailers',
      'content-type': 'application/grpc+proto',
      'user-agent': 'evenkeel-client',
      [ClusterHeader.cluster]: sentCluster,
    };
    if (timeoutMs !== undefined) headers['grpc-timeout'] = timeoutText(timeoutMs);
    if (trace !== '') headers[TRACE_HEADER] = trace;
    const token = this.#options.token?.text ?? '';
    if (token !== '') headers.authorization = `Bearer ${token}`;
    const onEnd = (end: CallEnd) => {
      if (end.nothingDone === 'other_cluster') onForeign(end.details);
      events.onEnd(this.#renewAfter(end, token));
    };
    const open = () => {
      if (!this.#usable) throw new Error('the server accepts no more calls');
      return this.#session.request(headers);
    };
    return new Call(
      open,
      { ...events, onEnd },
      {
        keepalive: this.#pulse,
        // Node resets the streams of a lost socket before the session reports the loss.
        lostReason: () => this.#lostReason ?? (this.#socket.writable ? null : 'connection closed'),
        onHeaders: (answered) => {
          const succession = cluster.learn(sentCluster, answered);
          if (succession !== null) onSucceeded(succession);
        },
      },
    );
  }

  /** Sees to it that the next try shows the newest token and certificate, if these were refused. */
  #renewAfter(end: CallEnd, sentToken: string): CallEnd {
    if (end.hasLapsed) this.#retire();
    if (end.code !== GrpcStatus.unauthenticated) return end;
    const { tls, token } = this.#options;
    const hasNewFiles = tls?.context() !== this.#shown;
    if (hasNewFiles) this.#retire();
    return token?.refused(sentToken) || hasNewFiles ? { ...end, isRenewable: true } : end;
  }

  /** Calls under way may finish. */
  #retire(): void {
    this.#becomeUnusable();
    this.#session.close();
  }

  /** The answer is a sign of life for the pulse, and its headers may name the cluster. */
  #checkHealth(
    { onMessage = () => {}, onEnd = () => {} }: Partial<CallEvents> = {},
    meant?: string,
  ): Call {
    const call = this.#call(HEALTH_CHECK, { onMessage, onEnd }, undefined, meant);
    call.write(frame(Buffer.alloc(0)));
    call.finish();
    return call;
  }

  /** A proxy may refuse or hold the question. Requests name their cluster in any case. */
  #askForCluster(open: () => void): void {
    const { cluster, onForeign } = this.#options;
    const onEnd = ({ code }: CallEnd) => {
      clearTimeout(timer);
      const isNameless = code === GrpcStatus.ok && !(ClusterHeader.cluster in call.headers);
      const refusal = isNameless ? cluster.refusalOfNameless : null;
      if (refusal !== null) {
        this.#isForeign = true;
        onForeign(refusal);
        this.destroy(refusal);
      } else if (this.#lostReason === null) open();
    };
    const call = this.#checkHealth({ onEnd }, ANY_CLUSTER);
    call.isWaiting = true;
    const timer = setTimeout(() => {
      call.cancel();
      open();
    }, this.#questionMs).unref();
  }

  /** `callback` is called when the server is about to end. Calls under way may finish. */
  onLeaving(callback: () => void): void {
    this.#onLeaving.add(callback);
  }

  forgetLeaving(callback: () => void): void {
    this.#onLeaving.delete(callback);
  }

  destroy(reason: string): void {
    this.#lose(reason);
    this.#pulse.stop();
    this.#becomeUnusable();
    this.#session.destroy();
    this.#socket.destroy();
  }

  #lose(reason: string): void {
    this.#lostReason ??= reason;
  }

  #becomeUnusable(): void {
    if (!this.#usable) return;
    this.#usable = false;
    this.#options.onUnusable();
  }
}

/** gRPC takes at most 8 digits. */
function timeoutText(timeoutMs: number): string {
  const ms = Math.ceil(timeoutMs);
  return ms < 1e8 ? `${ms}m` : `${Math.ceil(ms / 1_000)}S`;
}

/** If all addresses of a name fail, Node reports that in an error without a text. */
function textOf(error: Error): string {
  if (error instanceof AggregateError) return error.errors.map(textOf).join('; ');
  return error.message;
}
