import { onAbort } from './abort.ts';
import { ConcurrencyLimiter } from './concurrency-limiter.ts';
import { ignoreIfUnseen } from './error.ts';
import { type CallOptions, checkCallOptions } from './options.ts';
import type { Servers } from './servers.ts';
import { traceOf } from './trace.ts';
import { type UnaryCall, type UnaryOptions, unary } from './unary.ts';

/** Gives the response to a request for a method such as `Ledger/LookupAccounts`. */
export type Relay = (method: string, request: Buffer) => Promise<Buffer>;
/** `RelayedClient` gives its relay as an option with this key, which is no part of the public API. */
export const RELAY = Symbol('relay');

/** A server that answers pings gets this long for these calls, since another would begin anew. */
const SLOW = ['Cluster/Archive', 'Access/Approve', 'Ledger/EraseNotes'];
const SLOW_WORK_MS = 300_000;

interface CallsOptions {
  readonly relay?: Relay | undefined;
  readonly servers: Servers;
  readonly retryWindowMs: number;
  readonly stallTimeoutMs: number;
  readonly traceparent?: (() => string | undefined) | undefined;
  /** Once this is aborted, new calls reject with its reason. */
  readonly closing: AbortSignal;
}

interface CallUnderWay {
  promise?: Promise<unknown>;
  /** Ends this call alone. */
  readonly ending: AbortController;
}

interface Ask<T> extends Omit<UnaryCall<T>, 'path' | 'message' | 'onSent'> {
  readonly method: string;
  readonly encode: () => Buffer;
}

/**
 * Makes a client's calls that have one answer, and keeps those under way so that it can wait for
 * them or end them. Single transfers are not among them: the submitter holds those.
 */
export class Calls {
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

  /** Rejects all calls under way with the reason of `closing`. */
  close(): void {
    for (const { promise, ending } of this.#underWay) {
      ignoreIfUnseen(promise!);
      ending.abort(this.#options.closing.reason);
    }
  }

  ask<T>({ method, encode, ...call }: Ask<T>, options: CallOptions): Promise<T> {
    const underWay: CallUnderWay = { ending: new AbortController() };
    const { ending } = underWay;
    const answer = async () => {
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
        return await unary(this.unaryOptions(call.writes, ending.signal, timeoutMs), request);
      } finally {
        forgetSignal();
        this.#underWay.delete(underWay);
      }
    };
    this.#underWay.add(underWay);
    const promise = answer();
    underWay.promise = promise;
    if (this.#options.closing.aborted) {
      ignoreIfUnseen(promise);
      ending.abort(this.#options.closing.reason);
    }
    return promise;
  }

  unaryOptions(writes: boolean, signal: AbortSignal, timeoutMs = Infinity): UnaryOptions {
    return {
      servers: this.#options.servers,
      retryWindowMs: Math.min(this.#options.retryWindowMs, timeoutMs),
      stallTimeoutMs: this.#options.stallTimeoutMs,
      turns: writes ? this.#writes : this.#reads,
      signal,
    };
  }
}
