import { status } from '@grpc/grpc-js';
import { MessageReader, prefixed, type StreamEnd } from './grpc-wire.ts';
import { GRPC_MESSAGE_BYTES_MAX } from './limits.ts';
import type { ReceiverTransport } from './transport.ts';

/** The remote end of a connection to the peer port. */
export interface RemoteEnd {
  readonly address: string;
  /**
   * Returns why the remote end may not act as the server with this certificate name, or null if it
   * may.
   */
  refusalAs(certName: string): string | null;
  /**
   * Exempts the connection from the timeout for unidentified connections, until the returned
   * function is called.
   */
  keep(): () => void;
}

/** The receiving end of a peer stream, from its handshake until it ends. */
export class IncomingCall {
  readonly caller: RemoteEnd;
  /**
   * Called for each message until the call ends. It must not retain the message, whose buffer is
   * reused.
   */
  onMessage: (message: Uint8Array) => void = () => {};
  readonly #transport: ReceiverTransport;
  readonly #reader = new MessageReader();
  #release = () => {};
  #isOver = false;

  constructor(transport: ReceiverTransport, caller: RemoteEnd) {
    this.caller = caller;
    this.#transport = transport;
    const take = (message: Uint8Array) => {
      if (!this.#isOver) this.onMessage(message);
    };
    transport.listen({
      onData: (chunk) => {
        const details = this.#isOver ? null : this.#reader.push(chunk, take);
        if (details !== null) this.end({ code: status.INVALID_ARGUMENT, details });
      },
      onEnd: (end) => this.end(end),
    });
  }

  get isOver(): boolean {
    return this.#isOver;
  }

  /**
   * Accepts the handshake by sending `reply`, and from then on allows large and compressed
   * messages.
   */
  welcome(reply: Uint8Array): void {
    if (this.#isOver) return;
    this.#release = this.caller.keep();
    this.#reader.bytesMax = GRPC_MESSAGE_BYTES_MAX;
    this.#reader.acceptsCompressed = true;
    this.#transport.welcome(prefixed(reply));
  }

  end(end: StreamEnd): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#release();
    this.#transport.end(end);
  }
}
