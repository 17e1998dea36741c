import { onAbort } from './abort.ts';
import { ConcurrencyLimiter } from './concurrency-limiter.ts';
import { markHandled } from './error.ts';
import { type CallOptions, checkCallOptions } from './options.ts';
import type { ServerPool } from './server-pool.ts';
import { traceOf } from './trace.ts';
import { callUnary, type UnaryCall, type UnaryOptions } from './unary.ts';

/**
 * Runs an encoded request in-process and returns the encoded response. `method` is a name such as
 * `Ledger/LookupAccounts`.
 */
export type RelayCall = (method: string, request: Buffer) => Promise<Buffer>;
/**
 * The private option key under which `RelayedClient` passes the function that replaces the network.
 */
export const RELAY = Symbol('relay');

/**
 * Slow methods. A live server gets SLOW_WORK_MS extra for them, because after a failover another
 * server would start from scratch.
 */
const SLOW = ['Cluster/Archive', 'Access/Approve', 'Ledger/EraseNotes'];
const SLOW_WORK_MS = 300_000;

interface CallsOptions {
  readonly relay?: RelayCall | undefined;
  readonly servers: ServerPool;
  readonly retryWindowMs: number;
  readonly stallTimeoutMs: number;
  readonly traceparent?: (() => string | undefined) | undefined;
  /** Aborted when the client closes. New calls then reject with its reason. */
  readonly closing: AbortSignal;
}

interface CallUnderWay {
  promise?: Promise<unknown>;
  /** Aborts only this call. */
  readonly ending: AbortController;
}

interface CallSpec<T> extends Omit<UnaryCall<T>, 'path' | 'message' | 'onSent'> {
  readonly method: string;
  readonly encode: () => Buffer;
}

/**
 * Makes a client's unary calls, and tracks those in flight so that closing the client can await or
 * abort them. Reads and writes each have a concurrency limiter. Single transfers are streamed by
 * `TransferSubmitter` instead.
 */
export class ClientCalls {
  readonly #options: CallsOptions;
  readonly #writes = new ConcurrencyLimiter();
  readonly #reads = new ConcurrencyLimiter();
  readonly #underWay = new Set<CallUnderWay>();

  constructor(options: CallsOptions) {
    this.#options = options;
  }

  get count(): number {
    return this.#underWay.size;
  }

  get promises(): Promise<unknown>[] {
    return [...this.#underWay].map(({ promise }) => promise!);
  }

  /** Rejects all calls in flight with the reason of the `closing` signal. */
  close(): void {
    for (const { promise, ending } of this.#underWay) {
      markHandled(promise!);
      ending.abort(this.#options.closing.reason);
    }
  }

  /** Sends one request, with retries and failover, and returns its decoded response. */
  send<T>({ method, encode, ...call }: CallSpec<T>, options: CallOptions): Promise<T> {
    const underWay: CallUnderWay = { ending: new AbortController() };
    const { ending } = underWay;
    const run = async () => {
      let forgetSignal = () => {};
      try {
        checkCallOptions(options);
        const { relay } = this.#options;
        if (relay !== undefined) return call.decode(await relay(method, encode()));
        const { signal, timeoutMs, onSent } = options;
        if (signal !== undefined) forgetSignal = onAbort(signal, () => ending.abort(signal.reason));
        const path = `/evenkeel.v1.${method}`;
        const trace = traceOf(this.#options.traceparent);
        const workMs = SLOW.includes(method) ? SLOW_WORK_MS : 0;
        const request = { workMs, ...call, path, message: encode(), onSent, trace };
        return await callUnary(this.unaryOptions(call.writes, ending.signal, timeoutMs), request);
      } finally {
        forgetSignal();
        this.#underWay.delete(underWay);
      }
    };
    this.#underWay.add(underWay);
    const promise = run();
    underWay.promise = promise;
    if (this.#options.closing.aborted) {
      markHandled(promise);
      ending.abort(this.#options.closing.reason);
    }
    return promise;
  }

  unaryOptions(writes: boolean, signal: AbortSignal, timeoutMs = Infinity): UnaryOptions {
    return {
      servers: this.#options.servers,
      retryWindowMs: Math.min(this.#options.retryWindowMs, timeoutMs),
      stallTimeoutMs: this.#options.stallTimeoutMs,
      limiter: writes ? this.#writes : this.#reads,
      signal,
    };
  }
}
