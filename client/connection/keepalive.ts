import type { ClientHttp2Session } from 'node:http2';
import type { Socket } from 'node:net';
import type { PauseHistory } from '../../proto/flow/pause-history.ts';

/**
 * The number of timer beats in the silence timeout. A ping that stays unanswered for these beats
 * means a dead server.
 */
const BEATS_SILENT_MAX = 2;

/**
 * The maximum number of pings between two responses. On a fourth, servers and proxies built on gRPC
 * core or grpc-go disconnect with `too_many_pings`.
 */
const PINGS_PER_ANSWER_MAX = 3;

export interface KeepaliveOptions {
  readonly session: Pick<ClientHttp2Session, 'destroyed' | 'ping'>;
  readonly socket: Pick<Socket, 'bytesRead'>;
  /**
   * The server is dead if a ping gets no reply, and no byte arrives, for this time plus any
   * extension from `pauses`.
   */
  readonly silenceTimeoutMs: number;
  /**
   * The servers' recent pauses by address, kept across connections. They extend the timeout by up
   * to 3 s.
   */
  readonly pauses: PauseHistory<string>;
  readonly address: string;
  /** Sends a trivial call. Its response resets the server's count towards `too_many_pings`. */
  readonly sendProbe: () => void;
  readonly onDead: () => void;
}

/**
 * An HTTP/2 keepalive, which distinguishes a dead server from a slow one.
 *
 * A server is dead if a call is waiting for it, and a PING stays unanswered for `silenceTimeoutMs`
 * without a single byte arriving. The timeout is adaptive: a server that has often paused and then
 * continued gets more time.
 *
 * Even the busiest server answers pings, so one that does is at worst slow, and callers apply their
 * own timeouts. No pings are sent while no call is waiting.
 */
export class Keepalive {
  readonly #options: KeepaliveOptions;
  #waiting = 0;
  #timer: NodeJS.Timeout | null = null;
  #bytesRead = 0;
  #isPinging = false;
  #silentBeats = 0;
  #pings = 0;

  constructor(options: KeepaliveOptions) {
    this.#options = options;
  }

  /** Registers one more call that is waiting for the server, and starts monitoring. */
  wait(): void {
    this.#waiting += 1;
    this.#timer ??= setInterval(
      // Check only after pending I/O, so that data which arrived while this process was paused
      // counts.
      () => setImmediate(() => this.#beat()),
      this.#options.silenceTimeoutMs / BEATS_SILENT_MAX,
    ).unref();
  }

  /** Unregisters a waiting call. Monitoring stops once there is none. */
  endWait(): void {
    this.#waiting -= 1;
  }

  /**
   * Records that headers or data of a response have arrived. A gRPC server closes a connection
   * after too many pings without a response, and starts to count again at each response.
   */
  answered(): void {
    this.#pings = 0;
  }

  stop(): void {
    clearInterval(this.#timer ?? undefined);
    this.#timer = null;
  }

  /**
   * Runs one periodic check: declares the server dead, or pings it. Silence is counted in beats
   * rather than in elapsed time, so that a pause of this process is not blamed on the server.
   */
  #beat(): void {
    if (this.#timer === null) return;
    const { silenceTimeoutMs, socket, pauses, address } = this.#options;
    const { bytesRead } = socket;
    const beatMs = silenceTimeoutMs / BEATS_SILENT_MAX;
    const nowMs = performance.now();
    if (bytesRead !== this.#bytesRead) {
      pauses.heardAfter(address, this.#silentBeats * beatMs, nowMs);
      this.#silentBeats = 0;
    } else if (this.#isPinging) this.#silentBeats += 1;
    this.#bytesRead = bytesRead;
    const extraBeats = Math.ceil(pauses.extraWaitMs(address, nowMs) / beatMs);
    if (this.#silentBeats >= BEATS_SILENT_MAX + extraBeats) this.#options.onDead();
    else if (this.#waiting === 0) this.stop();
    else if (!this.#isPinging) this.#ping();
  }

  #ping(): void {
    const { session, sendProbe } = this.#options;
    if (session.destroyed || this.#pings === PINGS_PER_ANSWER_MAX) return;
    this.#pings += 1;
    this.#isPinging = true;
    session.ping(() => {
      this.#isPinging = false;
    });
    // No further ping is allowed until some call gets a response, so send one.
    if (this.#pings === PINGS_PER_ANSWER_MAX) sendProbe();
  }
}
