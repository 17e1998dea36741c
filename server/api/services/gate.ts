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
import { ConnectionLimits, Places } from '../../system/net/places.ts';
import type { AccessParts } from '../access/access.ts';
import { CallRecord } from '../access/call-record.ts';
import { Caller } from '../access/caller.ts';
import { RECHECK_MS } from '../access/limits.ts';
import { type Rule, ruleOf } from '../access/rules.ts';
import { Latency } from '../latency/latency.ts';
import { CallGuard, type CallLimits } from './call-guard.ts';
import type { Front } from './front.ts';
import { CALLS_MAX, CALLS_RESERVE } from './limits.ts';
import { RefusedWork } from './refused-work.ts';
import { type CallStatus, toCallStatus } from './status.ts';

/**
 * Each call's `Caller`, keyed by its headers object, the only thing that an interceptor shares with
 * the handler.
 */
const callers = new WeakMap<Metadata, Caller>();

const LEFT: CallStatus = {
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
export interface WholeCall {
  readonly line: ConnectionInfo;
  readonly rule: Rule;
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
  /** Aborted when the caller disconnects. */
  readonly left: AbortSignal;
}

/**
 * Authorizes every call before its handler runs. It checks when the headers arrive, again when the
 * request is complete (a client may delay that), and periodically while a stream is open.
 */
export class Gate {
  readonly front: Front;
  /**
   * The open connections to the JSON and console ports, which also count against a grant's
   * connection limit.
   */
  readonly #otherLines = new Set<ConnectionInfo>();
  /**
   * Cached connection info per socket, because a socket's peer certificate can be read only once.
   */
  readonly #lines = new WeakMap<Socket, ConnectionInfo>();
  readonly #access: AccessParts;
  readonly #limits: CallLimits;

  constructor(front: Front, access: AccessParts, latency = new Latency()) {
    this.front = front;
    this.#access = access;
    // The connection limiter divides calls among connections. Caller names are known only here.
    this.#limits = {
      calls: new Places(CALLS_MAX, CALLS_MAX * CALLS_RESERVE),
      connections: new ConnectionLimits((line) => front.isOpen(line) || this.#otherLines.has(line)),
      latency,
      refused: new RefusedWork(),
    };
  }

  readonly intercept: ServerInterceptor = (method, call) => {
    const rule = ruleOf(method.path);
    if (rule.who.includes('anybody')) return call as ServerInterceptingCall;
    const { arriving, welcome } = this.front;
    const open: Open = (refuse) => this.#open(arriving.line, rule, refuse);
    return gatedCall(method, call, open, welcome, arriving.headers[TRACE_HEADER]);
  };

  /**
   * Returns the connection info for a socket of the JSON or console port, and tracks it until it
   * closes. `rules` is null on a server without TLS.
   */
  otherLineOf(socket: Socket, rules: ConnectionRules | null): ConnectionInfo {
    const known = this.#lines.get(socket);
    if (known !== undefined) return known;
    const line = connectionInfoOf(socket, rules);
    this.#lines.set(socket, line);
    this.#otherLines.add(line);
    socket.once('close', () => this.#otherLines.delete(line));
    return line;
  }

  /**
   * Authorizes a call from an HTTP port, and runs the gRPC `handler` for it. Returns the response
   * or the error status.
   */
  serve(call: WholeCall, handler: handleUnaryCall<Buffer, Buffer>): Promise<Buffer | CallStatus> {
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
    const guard = this.#open(call.line, call.rule, refuse);
    guard.caller.requestBytes = call.bytes;
    callers.set(metadata, guard.caller);
    call.left.addEventListener('abort', () => end(LEFT));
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
    return promise;
  }

  #open(line: ConnectionInfo, rule: Rule, refuse: (error: unknown) => void): CallGuard {
    const caller = new Caller(this.#access, line, rule);
    return new CallGuard(caller, new CallRecord(this.#access, caller), this.#limits, refuse);
  }
}

type Open = (refuse: (error: unknown) => void) => CallGuard;

/** Wraps a gRPC call so that each stage (headers, request, end) passes through its `CallGuard`. */
function gatedCall(
  streams: { readonly requestStream: boolean; readonly responseStream: boolean },
  call: ServerInterceptingCallInterface,
  open: Open,
  welcome: Front['welcome'],
  traceparent: unknown,
): ServerInterceptingCall {
  const guard = open((error) => intercepting.sendStatus(toCallStatus(error)));
  const { caller } = guard;
  let request: Buffer | null = null;
  let timer: NodeJS.Timeout | undefined;
  const recheck = () => {
    const refusal = guard.judge();
    if (refusal === null) return;
    clearInterval(timer);
    // The request itself was valid, so don't charge for it: that would delay the end of the stream.
    caller.requestBytes = 0;
    caller.onRefused(refusal);
  };
  const onReceiveMetadata = (headers: Metadata, pass: (headers: Metadata) => void) => {
    callers.set(headers, caller);
    guard.enter(headers.get('authorization')[0]?.toString(), () => {
      welcome(caller.line, caller.name);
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
        onCancel: () => end(LEFT),
      }),
    sendStatus: (sent, send) => after(end(sent as CallStatus), () => send(sent)),
  });
  return intercepting;
}

function after(ms: number, act: () => void): void {
  if (ms === 0) act();
  else setTimeout(act, ms).unref();
}
