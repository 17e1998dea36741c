import http2, { type ClientHttp2Session, type ClientHttp2Stream } from 'node:http2';
import { onTestFinished } from 'vitest';
import { Trailer } from '../../../../proto/trailers.ts';

/** Puts gRPC's header before a message. */
export function framed(message: Buffer): Buffer {
  const header = Buffer.alloc(5);
  header.writeUInt32BE(message.length, 1);
  return Buffer.concat([header, message]);
}

/**
 * A raw HTTP/2 client that can do what gRPC clients can't, such as stop in the middle of a message.
 */
export class RawClient {
  readonly session: ClientHttp2Session;
  isClosed = false;

  /** The server may send `windowBytes` ahead of the client's reading. */
  constructor(address: string, windowBytes = 65_535) {
    this.session = http2.connect(`http://${address}`, {
      settings: { initialWindowSize: windowBytes },
    });
    this.session.once('connect', () => this.session.setLocalWindowSize(windowBytes));
    this.session.on('error', () => {});
    this.session.once('close', () => {
      this.isClosed = true;
    });
    onTestFinished(() => this.session.destroy());
  }

  call(method: string, headers: Record<string, string> = {}): RawCall {
    const stream = this.session.request({
      ':method': 'POST',
      ':path': `/evenkeel.v1.Ledger/${method}`,
      te: 'trailers',
      'content-type': 'application/grpc+proto',
      ...headers,
    });
    return new RawCall(stream);
  }
}

export class RawCall {
  readonly stream: ClientHttp2Stream;
  /** The gRPC status, or null if the stream ended without one. */
  code: number | null = null;
  details = '';
  /** The trailer that says why nothing was done; empty if there is none. */
  nothingDone = '';
  /** The trailer that says which message of a stream was refused; empty if there is none. */
  refusedMessage = '';
  /** The messages that have come whole. */
  readonly answers: Buffer[] = [];
  isClosed = false;
  /** Resolves to the gRPC status once the stream is closed. */
  readonly end: Promise<number | null>;

  constructor(stream: ClientHttp2Stream) {
    this.stream = stream;
    const note = (headers: http2.IncomingHttpHeaders) => {
      if (headers['grpc-status'] === undefined) return;
      this.code = Number(headers['grpc-status']);
      this.details = decodeURIComponent(String(headers['grpc-message']));
      this.nothingDone = String(headers[Trailer.nothingDone] ?? '');
      this.refusedMessage = String(headers[Trailer.message] ?? '');
    };
    stream.on('response', note);
    stream.on('trailers', note);
    stream.on('error', () => {});
    let rest = Buffer.alloc(0);
    stream.on('data', (chunk: Buffer) => {
      rest = Buffer.concat([rest, chunk]);
      while (rest.length >= 5 && rest.length >= 5 + rest.readUInt32BE(1)) {
        const end = 5 + rest.readUInt32BE(1);
        this.answers.push(rest.subarray(5, end));
        rest = rest.subarray(end);
      }
    });
    this.end = new Promise((resolve) => {
      stream.once('close', () => {
        this.isClosed = true;
        resolve(this.code);
      });
    });
  }
}
