import type { ClientHttp2Session } from 'node:http2';
import type { Socket } from 'node:net';
import type { PauseHistory } from '../../proto/flow/pause-history.ts';

/** The answer to a ping may take this many beats. */
const BEATS_SILENT_MAX = 2;

/**
 * Servers and proxies with the gRPC core hang up if a fourth ping comes before they have answered a
 * call, and so does grpc-go: `too_many_pings`.
 */
const PINGS_PER_ANSWER_MAX = 3;

export interface KeepaliveOptions {
  readonly session: Pick<ClientHttp2Session, 'destroyed' | 'ping'>;
  readonly socket: Pick<Socket, 'bytesRead'>;
  readonly silenceTimeoutMs: number;
  /** The rhythm of this server, which outlives its connections. */
  readonly pauses: PauseHistory<string>;
  readonly address: string;
  /** Asks something that any server answers at once, whatever the answer is. */
  readonly ask: () => void;
  readonly onDead: () => void;
}

/**
 * Tells a dead server from a slow one.
 *
 * A server is dead if somebody waits for it, and a ping stays unanswered for `silenceTimeoutMs`
 * without a single byte in between. A server that has often been silent for longer, and yet lived,
 * gets more time.
 *
 * Even the busiest server answers pings, so a server that does so is at worst slow. Callers judge
 * by themselves how long they wait for its answers. While nobody waits there are no pings.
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

  /** Call this when one more caller waits for the server. */
  wait(): void {
    this.#waiting += 1;
    this.#timer ??= setInterval(
      // Data that came while this process itself was stuck is read before the server is judged.
      () => setImmediate(() => this.#beat()),
      this.#options.silenceTimeoutMs / BEATS_SILENT_MAX,
    ).unref();
  }

  /** Call this when a caller has its answer. */
  served(): void {
    this.#waiting -= 1;
  }

  /**
   * Call this when headers or a message of a call have come. The server then counts pings from 0
   * again.
   */
  answered(): void {
    this.#pings = 0;
  }

  stop(): void {
    clearInterval(this.#timer ?? undefined);
    this.#timer = null;
  }

  /**
   * Beats are counted instead of timed, so that those that this process has missed are no silence
   * of the server.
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
    const patienceBeats = Math.ceil(pauses.patienceMs(address, nowMs) / beatMs);
    if (this.#silentBeats >= BEATS_SILENT_MAX + patienceBeats) this.#options.onDead();
    else if (this.#waiting === 0) this.stop();
    else if (!this.#isPinging) this.#ping();
  }

  #ping(): void {
    const { session, ask } = this.#options;
    if (session.destroyed || this.#pings === PINGS_PER_ANSWER_MAX) return;
    this.#pings += 1;
    this.#isPinging = true;
    session.ping(() => {
      this.#isPinging = false;
    });
    // Without an answer to some call no more pings are allowed, so one is made for that.
    if (this.#pings === PINGS_PER_ANSWER_MAX) ask();
  }
}
