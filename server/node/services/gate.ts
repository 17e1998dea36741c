import {
  type Metadata,
  ServerInterceptingCall,
  type ServerInterceptingCallInterface,
  type ServerInterceptor,
  status,
} from '@grpc/grpc-js';
import type { EvenkeelError } from '../../core/error.ts';
import { overloaded } from '../../core/gateway/admission.ts';
import type { AccessParts } from '../access/access.ts';
import { CallRecord } from '../access/call-record.ts';
import { Caller } from '../access/caller.ts';
import { RECHECK_MS } from '../access/limits.ts';
import { ConnectionLimits, Places } from '../access/places.ts';
import { ruleOf } from '../access/rules.ts';
import type { Front } from './front.ts';
import { CALLS_MAX } from './limits.ts';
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
  const room: Room = {
    calls: new Places(CALLS_MAX),
    connections: new ConnectionLimits(front.isOpen),
    welcome: front.welcome,
  };
  return (method, call) => {
    const rule = ruleOf(method.path);
    if (rule.who.includes('anybody')) return call as ServerInterceptingCall;
    const caller = new Caller(access, front.arrivingLine, rule);
    return new GatedCall(method, call, caller, new CallRecord(access, caller), room).intercepting;
  };
}

/** The front shares calls among connections. Names are known only here. */
interface Room {
  readonly calls: Places<GatedCall>;
  readonly connections: ConnectionLimits;
  readonly welcome: Front['welcome'];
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
  readonly #room: Room;
  #request: Buffer | null = null;
  #timer: NodeJS.Timeout | undefined;
  #hasEnded = false;

  constructor(
    streams: Streams,
    call: ServerInterceptingCallInterface,
    caller: Caller,
    record: CallRecord,
    room: Room,
  ) {
    this.#streams = streams;
    this.#caller = caller;
    this.#record = record;
    this.#room = room;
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
      if (!this.#admits() || !this.#takesPlace()) return;
      this.#room.welcome(this.#caller.line);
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

  #takesPlace(): boolean {
    const { name } = this.#caller;
    const { calls } = this.#room;
    if (calls.hasOneFor(name)) calls.take(name, this);
    else {
      const share = `its share of this server's ${CALLS_MAX} open calls`;
      this.#refuse(overloaded(`${name || 'this caller'} has ${share}`));
    }
    return !this.#hasEnded;
  }

  #judge(): EvenkeelError | null {
    const caller = this.#caller;
    const { connections } = this.#room;
    return (
      caller.judge() ?? connections.admit(caller.name, caller.line, caller.rights().connections)
    );
  }

  #admits(): boolean {
    const refusal = this.#judge();
    if (refusal !== null) this.#refuse(refusal);
    return !this.#hasEnded;
  }

  readonly #recheck = (): void => {
    const refusal = this.#judge();
    if (refusal === null) return;
    clearInterval(this.#timer);
    this.#caller.onRefused(refusal);
  };

  readonly #refuse = (error: unknown): void => {
    if (!this.#hasEnded) this.intercepting.sendStatus(toCallStatus(error));
  };

  #end(code: status, details: string): void {
    this.#hasEnded = true;
    this.#room.calls.giveBack(this.#caller.name, this);
    clearInterval(this.#timer);
    this.#record.end(code, details);
  }
}
