import http2, { type ClientHttp2Stream } from 'node:http2';
import {
  type CallEnd,
  endOfHttpStatus,
  endOfReset,
  endOfTrailers,
  notAsked,
  unavailable,
  unreadable,
} from './call-end.ts';
import { FrameReader } from './frames.ts';
import type { Keepalive } from './keepalive.ts';

export interface CallEvents {
  onMessage(message: Buffer): void;
  /** Called once, and never before the caller has the call. No message follows. */
  onEnd(end: CallEnd): void;
}

/** The part of a connection that its calls need. */
export interface CallConnection {
  readonly keepalive: Keepalive;
  /** Takes the server's headers, and its trailers. */
  onHeaders(headers: http2.IncomingHttpHeaders): void;
  /** Gives the reason why the connection has ended, or null while it stands. */
  lostReason(): string | null;
}

/** One gRPC call. Nothing here throws: every fault ends the call instead. */
export class Call {
  /** The server's headers, once they have come. */
  headers: http2.IncomingHttpHeaders = {};
  readonly #stream: ClientHttp2Stream | null;
  /**
   * This is null once the call has ended. The stream lives until V8's next full collection, and would
   * else keep the caller's answer alive.
   */
  #events: CallEvents | null;
  readonly #connection: CallConnection;
  readonly #frames = new FrameReader();
  #status: CallEnd | null = null;
  #readEnded = false;
  #isWaiting = false;

  /** `open` throws if the connection takes no more calls. */
  constructor(open: () => ClientHttp2Stream, events: CallEvents, connection: CallConnection) {
    this.#events = events;
    this.#connection = connection;
    this.#stream = this.#listen(open);
  }

  #listen(open: () => ClientHttp2Stream): ClientHttp2Stream | null {
    let stream: ClientHttp2Stream;
    try {
      stream = open();
    } catch (error) {
      const end = notAsked(this.#connection.lostReason() ?? (error as Error).message);
      process.nextTick(() => this.#end(end));
      return null;
    }
    stream.on('response', (headers) => {
      this.headers = headers;
      this.#onHeaders(headers);
    });
    stream.on('trailers', (trailers) => this.#onHeaders(trailers));
    stream.on('data', (chunk: Buffer) => this.#onData(chunk));
    stream.on('end', () => {
      this.#readEnded = true;
      this.#maybeEnd();
    });
    stream.on('error', () => {});
    stream.on('close', () => this.#end(this.#status ?? this.#endOfClose(stream.rstCode)));
    return stream;
  }

  /** Tells whether an answer is due. The silence of the server is watched only then. */
  set isWaiting(isWaiting: boolean) {
    if (this.#isWaiting === isWaiting || this.#events === null) return;
    this.#isWaiting = isWaiting;
    if (isWaiting) this.#connection.keepalive.wait();
    else this.#connection.keepalive.served();
  }

  /** Writes one or more messages, each after its header. */
  write(framed: Buffer): void {
    if (this.#events !== null) this.#stream?.write(framed);
  }

  /** Tells the server that no message follows. Answers still come. */
  finish(): void {
    this.#stream?.end();
  }

  /** Stops messages until `resume`, except for those that have arrived. The server notices it. */
  pause(): void {
    this.#stream?.pause();
  }

  resume(): void {
    this.#stream?.resume();
  }

  /** Ends the call. None of its events is called any more. */
  cancel(): void {
    this.isWaiting = false;
    this.#events = null;
    this.#stream?.close(http2.constants.NGHTTP2_CANCEL);
  }

  #onHeaders(headers: http2.IncomingHttpHeaders & http2.IncomingHttpStatusHeader): void {
    this.#connection.keepalive.answered();
    this.#connection.onHeaders(headers);
    const httpStatus = headers[':status'];
    const type = headers['content-type'];
    if (headers['grpc-status'] !== undefined) {
      this.#status = endOfTrailers(headers);
      this.#maybeEnd();
    } else if (httpStatus !== undefined && httpStatus !== 200) {
      // The body is a page for people.
      this.#end(endOfHttpStatus(httpStatus));
    } else if (httpStatus === 200 && !type?.startsWith('application/grpc')) {
      this.#end(unreadable(`HTTP status 200 with content type ${type}, which is not gRPC`));
    }
  }

  #onData(chunk: Buffer): void {
    if (this.#events === null) return;
    this.#connection.keepalive.answered();
    try {
      this.#frames.push(chunk, this.#onMessage);
    } catch (error) {
      this.#end(unreadable((error as Error).message));
    }
  }

  readonly #onMessage = (message: Buffer): void => {
    this.#events?.onMessage(message);
  };

  /** Trailers and the end of the data come in either order. */
  #maybeEnd(): void {
    if (this.#readEnded && this.#status !== null) this.#end(this.#status);
  }

  #endOfClose(http2Code: number | undefined): CallEnd {
    const reset = endOfReset(http2Code ?? http2.constants.NGHTTP2_INTERNAL_ERROR);
    if (reset.unprocessed === true) return reset;
    const lostReason = this.#connection.lostReason();
    return lostReason === null ? reset : unavailable(lostReason);
  }

  #end(end: CallEnd): void {
    const events = this.#events;
    if (events === null) return;
    this.cancel();
    events.onEnd(end);
  }
}
