import http2, { type ClientHttp2Stream } from 'node:http2';
import {
  type CallEnd,
  endOfHttpStatus,
  endOfReset,
  endOfTrailers,
  malformed,
  notSent,
  unavailable,
} from './call-end.ts';
import { FrameReader } from './frames.ts';
import type { Keepalive } from './keepalive.ts';

export interface CallEvents {
  onMessage(message: Buffer): void;
  /** Called once when the call ends, and never from within its constructor. No message follows. */
  onEnd(end: CallEnd): void;
}

/** The part of a connection that its calls need. */
export interface CallConnection {
  readonly keepalive: Keepalive;
  /** Receives the headers and the trailers of each response. */
  onHeaders(headers: http2.IncomingHttpHeaders): void;
  /** Returns why the connection was lost, or null while it is up. */
  lostReason(): string | null;
}

/**
 * One gRPC call on an HTTP/2 stream. Its methods never throw: every failure is reported through
 * `onEnd`.
 */
export class RpcCall {
  /** The response headers. Empty until they arrive. */
  headers: http2.IncomingHttpHeaders = {};
  readonly #stream: ClientHttp2Stream | null;
  /**
   * The caller's callbacks, or null once the call has ended. They are cleared because the stream
   * lives until V8's next full collection, and would keep the response alive.
   */
  #events: CallEvents | null;
  readonly #connection: CallConnection;
  readonly #frames = new FrameReader();
  #status: CallEnd | null = null;
  #readEnded = false;
  #isWaiting = false;

  /**
   * `open` creates the HTTP/2 stream. It may throw if the connection accepts no more calls, which
   * ends this call.
   */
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
      const end = notSent(this.#connection.lostReason() ?? (error as Error).message);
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

  /** Sets whether a response is expected. The keepalive monitors the server only while one is. */
  set isWaiting(isWaiting: boolean) {
    if (this.#isWaiting === isWaiting || this.#events === null) return;
    this.#isWaiting = isWaiting;
    if (isWaiting) this.#connection.keepalive.wait();
    else this.#connection.keepalive.endWait();
  }

  /** Writes one or more messages that already have their gRPC frame headers. */
  write(framed: Buffer): void {
    if (this.#events !== null) this.#stream?.write(framed);
  }

  /** Half-closes the stream: no further message is sent, but responses still arrive. */
  finish(): void {
    this.#stream?.end();
  }

  /**
   * Stops reading until `resume`, so that HTTP/2 flow control slows the server. Messages that were
   * already read are still delivered.
   */
  pause(): void {
    this.#stream?.pause();
  }

  resume(): void {
    this.#stream?.resume();
  }

  /** Cancels the call. None of its callbacks is called afterwards. */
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
      // The body is only an error page, so it is not read.
      this.#end(endOfHttpStatus(httpStatus));
    } else if (httpStatus === 200 && !type?.startsWith('application/grpc')) {
      this.#end(malformed(`HTTP status 200 with content type ${type}, which is not gRPC`));
    }
  }

  #onData(chunk: Buffer): void {
    if (this.#events === null) return;
    this.#connection.keepalive.answered();
    try {
      this.#frames.push(chunk, this.#onMessage);
    } catch (error) {
      this.#end(malformed((error as Error).message));
    }
  }

  readonly #onMessage = (message: Buffer): void => {
    this.#events?.onMessage(message);
  };

  /**
   * Ends the call once both the status and the end of the data have arrived, which happens in
   * either order.
   */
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
