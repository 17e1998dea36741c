import type { Socket } from 'node:net';
import { status } from '@grpc/grpc-js';
import { type Callee, secured, WrongCallee } from '../../system/net/dial.ts';
import type { ServerTls } from '../../system/tls/server-tls.ts';
import { callBare, isBare, LANE_PROTOCOLS } from './bare-carrier.ts';
import type { CallingCarrier, CarrierEvents } from './carrier.ts';
import { callByGrpc } from './grpc-carrier.ts';
import { type LaneEnd, MessageReader, prefixed } from './grpc-wire.ts';
import { decodeLaneEnd } from './handshake.ts';
import { WELCOME_MS_MAX } from './limits.ts';

export interface OutgoingCallOptions {
  readonly callee: Callee;
  readonly tls: ServerTls | null;
  hello(): Uint8Array;
  /** Called with the peer's response to the handshake, unless that is a refusal. */
  onWelcome(reply: Uint8Array): void;
  /** Called once when the call ends or is refused, and never after `close`. */
  onEnd(end: LaneEnd): void;
}

/**
 * One connection of an outgoing peer stream. It sets up TLS and the transport, sends the handshake,
 * and then writes frames.
 */
export class OutgoingCall {
  readonly #options: OutgoingCallOptions;
  readonly #tcp: Socket;
  #carrier: CallingCarrier | null = null;
  #welcomeTimer: NodeJS.Timeout | undefined;
  #isOver = false;

  constructor(tcp: Socket, options: OutgoingCallOptions) {
    this.#options = options;
    this.#tcp = tcp;
    secured(tcp, options.callee, options.tls, LANE_PROTOCOLS)
      .then((socket) => {
        if (this.#isOver) socket.destroy();
        else this.#greet(socket);
      })
      .catch((error: Error) => {
        const code = error instanceof WrongCallee ? status.FAILED_PRECONDITION : status.UNAVAILABLE;
        this.#end({ code, details: error.message });
      });
  }

  /**
   * Sends a message that already has its length prefix. `onWritten` is called once the kernel has
   * accepted it.
   */
  write(bytes: Uint8Array, onWritten: () => void): void {
    this.#carrier!.write(bytes, onWritten);
  }

  close(): void {
    this.#isOver = true;
    clearTimeout(this.#welcomeTimer);
    if (this.#carrier === null) this.#tcp.destroy();
    else this.#carrier.close();
  }

  #greet(socket: Socket): void {
    const lost = (details: string) => this.#end({ code: status.UNAVAILABLE, details });
    const reader = new MessageReader();
    const events: CarrierEvents = {
      onData: (chunk) => {
        const problem = reader.push(chunk, (reply) => this.#replied(reply));
        if (problem !== null) lost(problem);
      },
      onEnd: (end) => this.#end(end),
    };
    this.#carrier = isBare(socket)
      ? callBare(socket, events)
      : callByGrpc(socket, this.#options.callee.address, events);
    this.#welcomeTimer = setTimeout(() => lost('no welcome'), WELCOME_MS_MAX);
    this.#carrier.write(prefixed(this.#options.hello()), () => {});
  }

  #replied(reply: Uint8Array): void {
    if (this.#isOver || reply.length === 0) return;
    const end = decodeLaneEnd(reply);
    if (end !== null) this.#end(end);
    else if (this.#welcomeTimer !== undefined) {
      clearTimeout(this.#welcomeTimer);
      this.#welcomeTimer = undefined;
      this.#options.onWelcome(reply);
    }
  }

  #end(end: LaneEnd): void {
    if (this.#isOver) return;
    this.close();
    this.#options.onEnd(end);
  }
}
