import {
  type ClientHttp2Session,
  type ClientHttp2Stream,
  connect,
  type IncomingHttpHeaders,
} from 'node:http2';
import type { Socket } from 'node:net';
import { TLSSocket } from 'node:tls';
import { status } from '@grpc/grpc-js';
import { type Callee, secured, WrongCallee } from '../net/dial.ts';
import type { ServerTls } from '../tls/server-tls.ts';
import {
  CONTENT_TYPE,
  keepAlive,
  LANE_PATH,
  type LaneEnd,
  laneEndOf,
  MessageReader,
  prefixed,
  SESSION_OPTIONS,
} from './grpc-wire.ts';
import { WELCOME_MS_MAX } from './limits.ts';

export interface OutgoingCallOptions {
  readonly callee: Callee;
  readonly tls: ServerTls | null;
  hello(): Uint8Array;
  /** Takes the peer's first message. */
  onWelcome(reply: Uint8Array): void;
  /** This is called once, and never after `close`. */
  onEnd(end: LaneEnd): void;
}

/** The calling end of a lane, for the life of one connection. */
export class OutgoingCall {
  readonly #options: OutgoingCallOptions;
  #socket: Socket;
  #session: ClientHttp2Session | null = null;
  #stream: ClientHttp2Stream | null = null;
  #welcomeTimer: NodeJS.Timeout | undefined;
  #isOver = false;

  constructor(tcp: Socket, options: OutgoingCallOptions) {
    this.#options = options;
    this.#socket = tcp;
    secured(tcp, options.callee, options.tls)
      .then((socket) => {
        this.#socket = socket;
        if (this.#isOver) socket.destroy();
        else this.#greet();
      })
      .catch((error: Error) => {
        const code = error instanceof WrongCallee ? status.FAILED_PRECONDITION : status.UNAVAILABLE;
        this.#end({ code, details: error.message });
      });
  }

  /** Sends a message that has its prefix. `onWritten` is called when the kernel has taken it. */
  write(bytes: Uint8Array, onWritten: () => void): void {
    this.#stream!.write(bytes, (error) => {
      if (!error) onWritten();
    });
  }

  close(): void {
    this.#isOver = true;
    clearTimeout(this.#welcomeTimer);
    this.#session?.destroy();
    // A session alone waits for ever for a peer that does not read.
    this.#socket.destroy();
  }

  #greet(): void {
    const lost = (details: string) => this.#end({ code: status.UNAVAILABLE, details });
    const scheme = this.#socket instanceof TLSSocket ? 'https' : 'http';
    const session = connect(`${scheme}://${this.#options.callee.address}`, {
      ...SESSION_OPTIONS,
      createConnection: () => this.#socket,
      settings: { enablePush: false },
    });
    this.#session = session;
    session.on('error', (error: Error) => lost(error.message));
    keepAlive(session, () => lost('no answer to a ping'));
    this.#welcomeTimer = setTimeout(() => lost('no welcome'), WELCOME_MS_MAX);

    const stream = session.request({
      ':method': 'POST',
      ':path': LANE_PATH,
      te: 'trailers',
      ...CONTENT_TYPE,
    });
    this.#stream = stream;
    const readStatus = (headers: IncomingHttpHeaders) => {
      const end = laneEndOf(headers);
      if (end !== null) this.#end(end);
    };
    stream.on('response', readStatus).on('trailers', readStatus);
    stream.on('error', (error: Error) => lost(error.message));
    stream.on('close', () => lost('connection closed'));
    this.#socket.once('close', () => lost('connection closed'));
    const reader = new MessageReader();
    stream.on('data', (chunk: Buffer) => {
      const problem = reader.push(chunk, (reply) => this.#replied(reply));
      if (problem !== null) lost(problem);
    });
    stream.write(prefixed(this.#options.hello()));
  }

  #replied(reply: Uint8Array): void {
    if (this.#isOver || this.#welcomeTimer === undefined) return;
    clearTimeout(this.#welcomeTimer);
    this.#welcomeTimer = undefined;
    this.#options.onWelcome(reply);
  }

  #end(end: LaneEnd): void {
    if (this.#isOver) return;
    this.close();
    this.#options.onEnd(end);
  }
}
