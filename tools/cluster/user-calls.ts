import {
  type DescMessage,
  fromBinary,
  type MessageInitShape,
  type MessageShape,
} from '@bufbuild/protobuf';
import { onAbort } from '../../client/abort.ts';
import { type CallEnd, GrpcStatus, unavailable } from '../../client/connection/call-end.ts';
import { frame } from '../../client/connection/frames.ts';
import type { TlsOptions } from '../../client/index.ts';
import { ServerPool } from '../../client/server-pool.ts';
import { awaitOpen } from '../../client/unary.ts';
import { resolver } from '../../proto/resolver.ts';
import { encodeMessage } from '../../server/core/codec/messages.ts';
import {
  CALL_MS_MAX,
  type GrpcCalls,
  pathOf,
  type TypedMethod,
} from '../../server/system/net/server-calls.ts';

/** The credentials that a command presents to servers. The client takes the same options. */
export interface UserCredentials {
  readonly tls?: TlsOptions | undefined;
  readonly token?: (() => string) | undefined;
  /** The expected cluster. Servers of any other cluster refuse the calls. */
  readonly clusterId?: string;
}

/**
 * Keepalive timeout: a server that leaves a ping unanswered for this long is considered dead. It is
 * generous, because that aborts a long export.
 */
const SILENCE_MS = 10_000;
/**
 * How long a streaming call waits for its connection. The connection keeps opening for a later
 * attempt.
 */
const OPEN_MS = 1_500;
/** Number of unread messages at which a stream is paused, for backpressure on the server. */
const WAITING_MAX = 4;
/** The longest delay that Node's timers support. A longer one fires at once. */
const TIMER_MS_MAX = 2 ** 31 - 1;

/** A failed gRPC call. It has `code` and `details` like the ServiceError of grpc-js. */
export class CallError extends Error {
  override readonly name = 'CallError';
  readonly code: number;
  readonly details: string;
  /** Addresses of other servers to try, if the server refused the call and named some. */
  readonly servers: readonly string[] | undefined;

  constructor(address: string, { code, details, servers }: CallEnd) {
    const isAway = code === GrpcStatus.unavailable && servers === undefined;
    super(isAway ? `${details} (${address})` : details);
    this.code = code;
    this.details = this.message;
    this.servers = servers;
  }
}

/**
 * Makes the gRPC calls that the client library has no method for, over that library's connections.
 * Unlike grpc-js channels, which wait forever for a handshake, those detect a silent server and
 * leak no sockets.
 */
export class UserCalls implements GrpcCalls {
  readonly #servers: ServerPool;
  readonly #stallMs: number | null;

  /**
   * A call fails if no message arrives for `stallMs` while its reader waits, even if the server
   * answers pings. Null means no limit.
   */
  constructor({ tls, token, clusterId }: UserCredentials, stallMs: number | null = null) {
    this.#stallMs = stallMs === null ? null : Math.min(stallMs, TIMER_MS_MAX);
    const timeouts = { silenceTimeoutMs: SILENCE_MS, stallTimeoutMs: SILENCE_MS };
    // Each call names its server, so the list is never used.
    this.#servers = new ServerPool({
      addresses: [''],
      ...timeouts,
      onEvent: () => {},
      tls,
      token,
      clusterId,
    });
  }

  async call<Input extends DescMessage, Output extends DescMessage>(
    address: string,
    method: TypedMethod<Input, Output>,
    request: MessageInitShape<Input>,
    withinMs = CALL_MS_MAX,
  ): Promise<MessageShape<Output>> {
    await resolver.waitForAddresses([address]);
    const late = AbortSignal.timeout(Math.ceil(withinMs));
    try {
      const [response] = await Array.fromAsync(
        this.stream(address, method, request, late, withinMs),
      );
      if (response !== undefined) return response;
    } catch (error) {
      if (error !== late.reason) throw error;
    }
    throw new CallError(address, unavailable(`no answer within ${withinMs} ms`));
  }

  close(): void {
    this.#servers.close();
  }

  /** Yields the responses of a call. `openMs` limits the wait for the connection to open. */
  async *stream<Input extends DescMessage, Output extends DescMessage>(
    address: string,
    method: TypedMethod<Input, Output>,
    request: MessageInitShape<Input>,
    signal: AbortSignal,
    openMs = OPEN_MS,
  ): AsyncGenerator<MessageShape<Output>> {
    signal.throwIfAborted();
    const message = frame(encodeMessage(method.input, request));
    const connection = this.#servers.connection(address, 0);
    let end = await awaitOpen(connection, performance.now() + openMs, signal);
    signal.throwIfAborted();
    if (end !== null) throw new CallError(address, end);
    const waiting: Buffer[] = [];
    let wake = (): void => {};
    const call = connection.call(pathOf(method), {
      onMessage: (bytes) => {
        if (waiting.push(bytes) >= WAITING_MAX) call.pause();
        wake();
      },
      onEnd: (how) => {
        end = how;
        wake();
      },
    });
    const forgetSignal = onAbort(signal, () => wake());
    const stallMs = this.#stallMs;
    const giveUp = () => {
      end ??= unavailable(`the server has sent nothing for ${stallMs! / 1_000} s`);
      wake();
    };
    try {
      call.write(message);
      call.finish();
      while (waiting.length > 0 || end === null) {
        signal.throwIfAborted();
        const bytes = waiting.shift();
        if (bytes !== undefined) yield fromBinary(method.output, bytes);
        else {
          call.resume();
          const stall = stallMs === null ? undefined : setTimeout(giveUp, stallMs);
          await new Promise<void>((resolve) => {
            wake = resolve;
          });
          clearTimeout(stall);
        }
      }
      if ((end as CallEnd).code !== GrpcStatus.ok) throw new CallError(address, end);
    } finally {
      forgetSignal();
      call.cancel();
    }
  }
}
