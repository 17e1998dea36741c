import { status } from '@grpc/grpc-js';
import type { AnsweringCarrier } from './carrier.ts';
import { type LaneEnd, MessageReader, prefixed } from './grpc-wire.ts';
import { GRPC_MESSAGE_BYTES_MAX } from './limits.ts';

/** A call knows this of its connection. */
export interface Caller {
  readonly address: string;
  /** Gives null if the caller may speak for the server with that name, or else the reason. */
  refusalAs(certName: string): string | null;
  /** The connection carries a lane until the result is called. */
  keep(): () => void;
}

/** The receiving end of a lane, for the life of one stream. */
export class IncomingCall {
  readonly caller: Caller;
  /** Takes each message until the call ends, and must not keep it. */
  onMessage: (message: Uint8Array) => void = () => {};
  readonly #carrier: AnsweringCarrier;
  readonly #reader = new MessageReader();
  #release = () => {};
  #isOver = false;

  constructor(carrier: AnsweringCarrier, caller: Caller) {
    this.caller = caller;
    this.#carrier = carrier;
    const take = (message: Uint8Array) => {
      if (!this.#isOver) this.onMessage(message);
    };
    carrier.listen({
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

  /** Answers the hello. Only now may the caller send much. */
  welcome(reply: Uint8Array): void {
    if (this.#isOver) return;
    this.#release = this.caller.keep();
    this.#reader.bytesMax = GRPC_MESSAGE_BYTES_MAX;
    this.#reader.takesCompressed = true;
    this.#carrier.welcome(prefixed(reply));
  }

  end(end: LaneEnd): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#release();
    this.#carrier.end(end);
  }
}
