import type { Socket } from 'node:net';
import { status } from '@grpc/grpc-js';
import { type DialTarget, securePeer, WrongCallee } from '../../system/net/dial.ts';
import type { ServerTls } from '../../system/tls/server-tls.ts';
import { dialBare, isBare, PEER_ALPN } from './bare-transport.ts';
import { dialGrpc } from './grpc-transport.ts';
import { MessageReader, prefixed, type StreamEnd } from './grpc-wire.ts';
import { decodeStreamEnd } from './handshake.ts';
import { WELCOME_MS_MAX } from './limits.ts';
import type { SenderTransport, TransportEvents } from './transport.ts';

export interface OutgoingCallOptions {
  readonly callee: DialTarget;
  readonly tls: ServerTls | null;
  hello(): Uint8Array;
  /** Called with the peer's response to the handshake, unless that is a refusal. */
  onWelcome(reply: Uint8Array): void;
  /** Called once when the call ends or is refused, and never after `close`. */
  onEnd(end: StreamEnd): void;
}

/**
 * One connection of an outgoing peer stream. It sets up TLS and the transport, sends the handshake,
 * and then writes frames.
 */
export class OutgoingCall {
  readonly #options: OutgoingCallOptions;
  readonly #tcp: Socket;
  #transport: SenderTransport | null = null;
  #welcomeTimer: NodeJS.Timeout | undefined;
  #isOver = false;

  constructor(tcp: Socket, options: OutgoingCallOptions) {
    this.#options = options;
    this.#tcp = tcp;
    securePeer(tcp, options.callee, options.tls, PEER_ALPN)
      .then((socket) => {
        if (this.#isOver) socket.destroy();
        else this.#handshake(socket);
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
    this.#transport!.write(bytes, onWritten);
  }

  close(): void {
    this.#isOver = true;
    clearTimeout(this.#welcomeTimer);
    if (this.#transport === null) this.#tcp.destroy();
    else this.#transport.close();
  }

  #handshake(socket: Socket): void {
    const lost = (details: string) => this.#end({ code: status.UNAVAILABLE, details });
    const reader = new MessageReader();
    const events: TransportEvents = {
      onData: (chunk) => {
        const problem = reader.push(chunk, (reply) => this.#replied(reply));
        if (problem !== null) lost(problem);
      },
      onEnd: (end) => this.#end(end),
    };
    this.#transport = isBare(socket)
      ? dialBare(socket, events)
      : dialGrpc(socket, this.#options.callee.address, events);
    this.#welcomeTimer = setTimeout(() => lost('no welcome'), WELCOME_MS_MAX);
    this.#transport.write(prefixed(this.#options.hello()), () => {});
  }

  #replied(reply: Uint8Array): void {
    if (this.#isOver || reply.length === 0) return;
    const end = decodeStreamEnd(reply);
    if (end !== null) this.#end(end);
    else if (this.#welcomeTimer !== undefined) {
      clearTimeout(this.#welcomeTimer);
      this.#welcomeTimer = undefined;
      this.#options.onWelcome(reply);
    }
  }

  #end(end: StreamEnd): void {
    if (this.#isOver) return;
    this.close();
    this.#options.onEnd(end);
  }
}
