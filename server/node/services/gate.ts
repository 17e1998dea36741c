import {
  type Metadata,
  ServerInterceptingCall,
  type ServerInterceptingCallInterface,
  type ServerInterceptor,
  status,
} from '@grpc/grpc-js';
import type { AccessParts } from '../access/access.ts';
import { CallRecord } from '../access/call-record.ts';
import { Caller } from '../access/caller.ts';
import { RECHECK_MS } from '../access/limits.ts';
import { ruleOf } from '../access/rules.ts';
import type { Front } from './front.ts';
import { toCallStatus } from './status.ts';

/** An interceptor shares nothing with the handler of its call but the object of its headers. */
const callers = new WeakMap<Metadata, Caller>();

/** Gives a handler the caller whom the gate has let through. */
export function callerOf({ metadata }: { readonly metadata: Metadata }): Caller {
  const caller = callers.get(metadata);
  if (caller === undefined) throw new Error('a call has gone past the gate');
  return caller;
}

/**
 * Every call passes here before its handler. Its caller is judged when the headers come, again when
 * the request is whole, for a client may hold that back, and regularly while a stream is open.
 */
export function gate(front: Front, access: AccessParts): ServerInterceptor {
  return (method, call) => {
    const rule = ruleOf(method.path);
    if (rule.who.includes('anybody')) return call as ServerInterceptingCall;
    const caller = new Caller(access, front.arrivingLine, rule);
    return new GatedCall(method, call, caller, new CallRecord(access, caller)).intercepting;
  };
}

interface Streams {
  readonly requestStream: boolean;
  readonly responseStream: boolean;
}

class GatedCall {
  readonly intercepting: ServerInterceptingCall;
  readonly #streams: Streams;
  readonly #caller: Caller;
  readonly #record: CallRecord;
  #request: Buffer | null = null;
  #timer: NodeJS.Timeout | undefined;
  #hasEnded = false;

  constructor(
    streams: Streams,
    call: ServerInterceptingCallInterface,
    caller: Caller,
    record: CallRecord,
  ) {
    this.#streams = streams;
    this.#caller = caller;
    this.#record = record;
    caller.onRefused = this.#refuse;
    const oneRequest = {
      onReceiveMessage: (request: Buffer, pass: (request: Buffer) => void) => {
        this.#request = request;
        pass(request);
      },
      onReceiveHalfClose: (pass: () => void) => this.#requestIsWhole(pass),
    };
    this.intercepting = new ServerInterceptingCall(call, {
      start: (begin) =>
        begin({
          onReceiveMetadata: (headers, pass) => this.#headersCame(headers, () => pass(headers)),
          ...(!streams.requestStream && oneRequest),
          // grpc-js tells of every end of a call in this way, also after its status.
          onCancel: () => this.#end(status.CANCELLED, 'the caller left; it may have been done'),
        }),
      sendStatus: (sent, send) => {
        this.#end(sent.code, sent.details);
        send(sent);
      },
    });
  }

  #headersCame(headers: Metadata, pass: () => void): void {
    callers.set(headers, this.#caller);
    const letIn = () => {
      if (!this.#admits()) return;
      if (this.#streams.responseStream)
        this.#timer = setInterval(this.#recheck, RECHECK_MS).unref();
      pass();
    };
    const [authorization] = headers.get('authorization');
    if (authorization === undefined) letIn();
    else void this.#caller.showToken(String(authorization)).then(letIn);
  }

  #requestIsWhole(pass: () => void): void {
    if (!this.#admits()) return;
    if (this.#request === null || !this.#record.isAdministrative) pass();
    else this.#record.begin(this.#request).then(() => this.#admits() && pass(), this.#refuse);
  }

  #admits(): boolean {
    const refusal = this.#caller.judge();
    if (refusal !== null) this.#refuse(refusal);
    return !this.#hasEnded;
  }

  readonly #recheck = (): void => {
    const refusal = this.#caller.judge();
    if (refusal === null) return;
    clearInterval(this.#timer);
    this.#caller.onRefused(refusal);
  };

  readonly #refuse = (error: unknown): void => {
    if (!this.#hasEnded) this.intercepting.sendStatus(toCallStatus(error));
  };

  #end(code: status, details: string): void {
    this.#hasEnded = true;
    clearInterval(this.#timer);
    this.#record.end(code, details);
  }
}
