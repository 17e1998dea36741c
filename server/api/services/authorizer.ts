import { EventEmitter } from 'node:events';
import type { Socket } from 'node:net';
import {
  type handleUnaryCall,
  Metadata,
  ServerInterceptingCall,
  type ServerInterceptingCallInterface,
  type ServerInterceptor,
  type ServerUnaryCall,
  status,
} from '@grpc/grpc-js';
import { TRACE_HEADER } from '../../../proto/trailers.ts';
import {
  type ConnectionInfo,
  type ConnectionRules,
  connectionInfoOf,
} from '../../system/net/connection-info.ts';
import { ConnectionQuotas, FairSlots } from '../../system/net/fair-slots.ts';
import type { AccessDeps } from '../access/access.ts';
import { CallLogger } from '../access/call-logger.ts';
import { Caller } from '../access/caller.ts';
import { RECHECK_MS } from '../access/limits.ts';
import { type CallRule, ruleOf } from '../access/rules.ts';
import { Latency } from '../latency/latency.ts';
import { CallGuard, type CallLimits } from './call-guard.ts';
import type { ConnectionLimiter } from './connection-limiter.ts';
import { CALLS_MAX, CALLS_RESERVE } from './limits.ts';
import { RefusalThrottle } from './refusal-throttle.ts';
import { type CallStatus, toCallStatus } from './status.ts';

/**
 * Each call's `Caller`, keyed by its headers object, the only thing that an interceptor shares with
 * the handler.
 */
const callers = new WeakMap<Metadata, Caller>();

const DISCONNECTED: CallStatus = {
  code: status.CANCELLED,
  details: 'the caller disconnected; the call may have been carried out',
};

/** Returns the authorized caller of a call. Throws if the call bypassed the `Authorizer`. */
export function callerOf({ metadata }: { readonly metadata: Metadata }): Caller {
  const caller = callers.get(metadata);
  if (caller === undefined) throw new Error('a call has gone past the gate');
  return caller;
}

/**
 * Returns headers for an in-process call to one of this server's handlers, which then sees `caller`
 * as already authorized.
 */
export function headersFor(caller: Caller): Metadata {
  const metadata = new Metadata();
  callers.set(metadata, caller);
  return metadata;
}

const DENIALS = [status.PERMISSION_DENIED, status.UNAUTHENTICATED];

/** A unary call that arrived over the JSON or console port instead of gRPC. */
export interface HttpCall {
  readonly conn: ConnectionInfo;
  readonly rule: CallRule;
  readonly authorization: string | undefined;
  readonly traceparent?: unknown;
  /**
   * Reads the request, or returns the error that prevented it. Called only after the caller is
   * authorized.
   */
  readonly request: (caller: Caller) => Promise<Buffer | CallStatus>;
  /** The request's declared size (Content-Length), or 0 if none was declared. */
  readonly bytes: number;
  /**
   * Drains a denied request that declared no size, and returns its size so that the caller is
   * charged for it.
   */
  readonly discard?: () => Promise<number>;
  /** The connection of the call, which is cancelled if this closes. */
  readonly socket: Socket;
}

/**
 * Authorizes every call before its handler runs. It checks when the headers arrive, again when the
 * request is complete (a client may delay that), and periodically while a stream is open.
 */
export class Authorizer {
  readonly limiter: ConnectionLimiter;
  /**
   * The open connections to the JSON and console ports, which also count against a grant's
   * connection limit.
   */
  readonly #httpConns = new Set<ConnectionInfo>();
  /**
   * Cached connection info per socket, because a socket's peer certificate can be read only once.
   */
  readonly #conns = new WeakMap<Socket, ConnectionInfo>();
  readonly #access: AccessDeps;
  readonly #limits: CallLimits;

  constructor(limiter: ConnectionLimiter, access: AccessDeps, latency = new Latency()) {
    this.limiter = limiter;
    this.#access = access;
    // The connection limiter divides calls among connections. Caller names are known only here.
    this.#limits = {
      calls: new FairSlots(CALLS_MAX, CALLS_MAX * CALLS_RESERVE),
      connections: new ConnectionQuotas(
        (conn) => limiter.isOpen(conn) || this.#httpConns.has(conn),
      ),
      latency,
      refused: new RefusalThrottle(),
    };
  }

  readonly intercept: ServerInterceptor = (method, call) => {
    const rule = ruleOf(method.path);
    if (rule.who.includes('anybody')) return call as ServerInterceptingCall;
    const { arriving, onAuthorized } = this.limiter;
    const open: OpenGuard = (refuse) => this.#open(arriving.conn, rule, refuse);
    return guardedCall(method, call, open, onAuthorized, arriving.headers[TRACE_HEADER]);
  };

  /**
   * Returns the connection info for a socket of the JSON or console port, and tracks it until it
   * closes. `rules` is null on a server without TLS.
   */
  httpConnOf(socket: Socket, rules: ConnectionRules | null): ConnectionInfo {
    const cached = this.#conns.get(socket);
    if (cached !== undefined) return cached;
    const conn = connectionInfoOf(socket, rules);
    this.#conns.set(socket, conn);
    this.#httpConns.add(conn);
    socket.once('close', () => this.#httpConns.delete(conn));
    return conn;
  }

  /**
   * Authorizes a call from an HTTP port, and runs the gRPC `handler` for it. Returns the response
   * or the error status.
   */
  serve(call: HttpCall, handler: handleUnaryCall<Buffer, Buffer>): Promise<Buffer | CallStatus> {
    const { promise, resolve } = Promise.withResolvers<Buffer | CallStatus>();
    const metadata = new Metadata();
    // Unary handlers use only these members of a call.
    const getDeadline = () => Number.POSITIVE_INFINITY;
    const handled = Object.assign(new EventEmitter(), { metadata, getDeadline });
    const end = (outcome: Buffer | CallStatus) => {
      const sent = Buffer.isBuffer(outcome) ? { code: status.OK, details: '' } : outcome;
      const heldMs = guard.end(sent);
      handled.emit('cancelled');
      const answer = (ms: number) => after(ms, () => resolve(outcome));
      const isUncounted = guard.caller.requestBytes === 0 && DENIALS.includes(sent.code);
      if (!isUncounted || call.discard === undefined) return answer(heldMs);
      void call.discard().then((bytes) => {
        guard.caller.requestBytes = bytes;
        answer(guard.end(sent));
      });
    };
    const refuse = (error: unknown) => end(toCallStatus(error));
    const guard = this.#open(call.conn, call.rule, refuse);
    guard.caller.requestBytes = call.bytes;
    callers.set(metadata, guard.caller);
    const leave = () => end(DISCONNECTED);
    call.socket.once('close', leave);
    const handle = (request: Buffer) =>
      handler(
        Object.assign(handled, { request }) as unknown as ServerUnaryCall<Buffer, Buffer>,
        (error, response) => end((error as CallStatus | null) ?? response!),
      );
    const begin = (request: Buffer | CallStatus) => {
      if (!Buffer.isBuffer(request)) return end(request);
      guard.time(request, call.traceparent);
      guard.begin(request, () => handle(request));
    };
    guard.enter(
      call.authorization,
      () => void call.request(guard.caller).then(begin).catch(refuse),
    );
    return promise.finally(() => call.socket.off('close', leave));
  }

  #open(conn: ConnectionInfo, rule: CallRule, refuse: (error: unknown) => void): CallGuard {
    const caller = new Caller(this.#access, conn, rule);
    return new CallGuard(caller, new CallLogger(this.#access, caller), this.#limits, refuse);
  }
}

type OpenGuard = (refuse: (error: unknown) => void) => CallGuard;

/** Wraps a gRPC call so that each stage (headers, request, end) passes through its `CallGuard`. */
function guardedCall(
  streams: { readonly requestStream: boolean; readonly responseStream: boolean },
  call: ServerInterceptingCallInterface,
  open: OpenGuard,
  onAuthorized: ConnectionLimiter['onAuthorized'],
  traceparent: unknown,
): ServerInterceptingCall {
  const guard = open((error) => intercepting.sendStatus(toCallStatus(error)));
  const { caller } = guard;
  let request: Buffer | null = null;
  let timer: NodeJS.Timeout | undefined;
  const recheck = () => {
    const refusal = guard.authorize();
    if (refusal === null) return;
    clearInterval(timer);
    // The request itself was valid, so don't charge for it: that would delay the end of the stream.
    caller.requestBytes = 0;
    caller.onRefused(refusal);
  };
  const onReceiveMetadata = (headers: Metadata, pass: (headers: Metadata) => void) => {
    callers.set(headers, caller);
    guard.enter(headers.get('authorization')[0]?.toString(), () => {
      onAuthorized(caller.conn, caller.name);
      if (streams.responseStream) timer = setInterval(recheck, RECHECK_MS).unref();
      pass(headers);
    });
  };
  const oneRequest = {
    onReceiveMessage: (message: Buffer, pass: (message: Buffer) => void) => {
      request = message;
      caller.requestBytes = message.length;
      if (!streams.responseStream) guard.time(message, traceparent);
      pass(message);
    },
    onReceiveHalfClose: (pass: () => void) => guard.begin(request, pass),
  };
  const end = (sent: CallStatus) => {
    clearInterval(timer);
    return guard.end(sent);
  };
  const intercepting = new ServerInterceptingCall(call, {
    start: (begin) =>
      begin({
        onReceiveMetadata,
        ...(!streams.requestStream && oneRequest),
        // grpc-js reports every end of a call in this way, even after its status was sent.
        onCancel: () => end(DISCONNECTED),
      }),
    sendStatus: (sent, send) => after(end(sent as CallStatus), () => send(sent)),
  });
  return intercepting;
}

function after(ms: number, act: () => void): void {
  if (ms === 0) act();
  else setTimeout(act, ms).unref();
}
