import type { ServerHttp2Stream } from 'node:http2';
import { status } from '@grpc/grpc-js';
import {
  COMPRESSION_KNOWN_SINCE,
  CONTENT_TYPE,
  type LaneEnd,
  MessageReader,
  prefixed,
  trailersOf,
} from './grpc-wire.ts';
import { decodeWelcome } from './handshake.ts';
import { GRPC_MESSAGE_BYTES_MAX, WINDOW_BYTES } from './limits.ts';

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
  readonly #stream: ServerHttp2Stream;
  readonly #reader = new MessageReader();
  #release = () => {};
  #isOver = false;

  constructor(stream: ServerHttp2Stream, caller: Caller) {
    this.caller = caller;
    this.#stream = stream;
    const take = (message: Uint8Array) => {
      if (!this.#isOver) this.onMessage(message);
    };
    stream.on('data', (chunk: Buffer) => {
      const details = this.#isOver ? null : this.#reader.push(chunk, take);
      if (details !== null) this.end({ code: status.INVALID_ARGUMENT, details });
    });
    const over = () => this.end({ code: status.OK, details: 'OK' });
    stream.on('end', over).on('close', over).on('error', over);
  }

  /** Answers the hello. Only now may the caller send much. */
  welcome(reply: Uint8Array): void {
    if (!this.#canAnswer()) return;
    this.#release = this.caller.keep();
    this.#reader.bytesMax = GRPC_MESSAGE_BYTES_MAX;
    this.#reader.takesCompressed = decodeWelcome(reply).protocolVersion >= COMPRESSION_KNOWN_SINCE;
    const stream = this.#stream;
    stream.session?.setLocalWindowSize(WINDOW_BYTES);
    stream.session?.settings({ initialWindowSize: WINDOW_BYTES });
    stream.respond({ ':status': 200, ...CONTENT_TYPE }, { waitForTrailers: true });
    stream.write(prefixed(reply));
  }

  end(end: LaneEnd): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#release();
    if (!this.#canAnswer()) return;
    const stream = this.#stream;
    const trailers = trailersOf(end);
    if (stream.headersSent) stream.once('wantTrailers', () => stream.sendTrailers(trailers)).end();
    else stream.respond({ ':status': 200, ...CONTENT_TYPE, ...trailers }, { endStream: true });
  }

  #canAnswer(): boolean {
    const { closed, destroyed, session } = this.#stream;
    return !closed && !destroyed && session?.destroyed === false;
  }
}
