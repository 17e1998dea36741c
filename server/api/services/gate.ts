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

/** An interceptor shares nothing with the handler of its call but the object of its headers. */
const callers = new WeakMap<Metadata, Caller>();

const LEFT: CallStatus = {
  code: status.CANCELLED,
  details: 'the caller disconnected; the call may have been carried out',
};

/** Gives a handler the caller whom the gate has let through. */
export function callerOf({ metadata }: { readonly metadata: Metadata }): Caller {
  const caller = callers.get(metadata);
  if (caller === undefined) throw new Error('a call has gone past the gate');
  return caller;
}

/** Gives the headers of calls that this server makes to its own handlers, for a caller it has let in. */
export function headersFor(caller: Caller): Metadata {
  const metadata = new Metadata();
  callers.set(metadata, caller);
  return metadata;
}

const DENIALS = [status.PERMISSION_DENIED, status.UNAUTHENTICATED];

/** A unary call that has come by another port than gRPC's. */
export interface WholeCall {
  readonly line: ConnectionInfo;
  readonly rule: Rule;
  readonly authorization: string | undefined;
  readonly traceparent?: unknown;
  /** Gives the request, or why there is none. It is asked once the caller has been let in. */
  readonly request: (caller: Caller) => Promise<Buffer | CallStatus>;
  /** The size of the request as it was announced, or 0. */
  readonly bytes: number;
  /** Reads a denied request whose size was not announced, and gives that size. */
  readonly discard?: () => Promise<number>;
  /** The port aborts this when the caller waits no longer. */
  readonly left: AbortSignal;
}

/**
 * Every call passes here before its handler. Its caller is judged when the headers come, again when
 * the request is whole, for a client may hold that back, and regularly while a stream is open.
 */
export class Gate {
  readonly front: Front;
  /** The open connections of other ports count against a grant's limit too. */
  readonly #otherLines = new Set<ConnectionInfo>();
  /** A socket shows its certificate only once. */
  readonly #lines = new WeakMap<Socket, ConnectionInfo>();
  readonly #access: AccessParts;
  readonly #limits: CallLimits;

  constructor(front: Front, access: AccessParts, latency = new Latency()) {
    this.front = front;
    this.#access = access;
    // The front shares calls among connections. Names are known only here.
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

  /** Gives the line of a connection to another port. `rules` is null on a server without TLS. */
  otherLineOf(socket: Socket, rules: ConnectionRules | null): ConnectionInfo {
    const known = this.#lines.get(socket);
    if (known !== undefined) return known;
    const line = connectionInfoOf(socket, rules);
    this.#lines.set(socket, line);
    this.#otherLines.add(line);
    socket.once('close', () => this.#otherLines.delete(line));
    return line;
  }

  /** Has `handler` answer the call if its caller may make it. Gives the response, or why not. */
  serve(call: WholeCall, handler: handleUnaryCall<Buffer, Buffer>): Promise<Buffer | CallStatus> {
    const { promise, resolve } = Promise.withResolvers<Buffer | CallStatus>();
    const metadata = new Metadata();
    // Unary handlers use no more of a call than this.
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

/** Takes a call of gRPC through its guard, step by step as its parts come. */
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
    // The request was good, and its stream must end at once.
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
        // grpc-js tells of every end of a call in this way, also after its status.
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
