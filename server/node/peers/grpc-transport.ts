// The gRPC transport of a peer stream: the call Peers.Lane of proto/evenkeel/v1/peer.proto. Both
// ends use node:http2 directly, because they need their sockets to check certificate names, and
// because every log entry passes through here.
import {
  connect,
  type Http2Session,
  type IncomingHttpHeaders,
  type OutgoingHttpHeaders,
  performServerHandshake,
  type ServerHttp2Stream,
} from 'node:http2';
import type { Socket } from 'node:net';
import { unescape as percentDecoded } from 'node:querystring';
import { TLSSocket } from 'node:tls';
import { status } from '@grpc/grpc-js';
import { Trailer } from '../../../proto/trailers.ts';
import { DETAILS_CHARS_MAX } from '../../system/net/sanitize-statuses.ts';
import { shortLine } from '../../system/text/plain-text.ts';
import type { StreamEnd } from './grpc-wire.ts';
import { CALLS_PER_CONNECTION_MAX, KEEPALIVE_MS, WINDOW_BYTES } from './limits.ts';
import type { ReceiverTransport, SenderTransport, TransportEvents } from './transport.ts';

export const STREAM_PATH = '/evenkeel.v1.Peers/Lane';
const CONTENT_TYPE = { 'content-type': 'application/grpc+proto' } as const;
/**
 * Raises the HTTP/2 session's memory limit to 64 MB, because Node's default of 10 MB would end a
 * busy peer stream. The stream's own limits bound its memory.
 */
const SESSION_OPTIONS = { maxSessionMemory: 64 } as const;

export function dialGrpc(
  socket: Socket,
  address: string,
  events: TransportEvents,
): SenderTransport {
  const lost = (details: string) => events.onEnd({ code: status.UNAVAILABLE, details });
  const scheme = socket instanceof TLSSocket ? 'https' : 'http';
  const session = connect(`${scheme}://${address}`, {
    ...SESSION_OPTIONS,
    createConnection: () => socket,
    settings: { enablePush: false },
  });
  session.on('error', (error: Error) => lost(error.message));
  keepAlive(session, () => lost('no answer to a ping'));

  const stream = session.request({
    ':method': 'POST',
    ':path': STREAM_PATH,
    te: 'trailers',
    ...CONTENT_TYPE,
  });
  const readStatus = (headers: IncomingHttpHeaders) => {
    const end = streamEndOf(headers);
    if (end !== null) events.onEnd(end);
  };
  stream.on('response', readStatus).on('trailers', readStatus);
  stream.on('error', (error: Error) => lost(error.message));
  stream.on('close', () => lost('connection closed'));
  socket.once('close', () => lost('connection closed'));
  stream.on('data', events.onData);
  return {
    write(bytes, onWritten) {
      stream.write(bytes, (error) => {
        if (!error) onWritten();
      });
    },
    close() {
      session.destroy();
      // Destroying only the session would wait forever for a peer that doesn't read.
      socket.destroy();
    },
  };
}

/**
 * Serves gRPC on an accepted connection, and passes each peer stream opened on it to `onCall`.
 * Other methods get UNIMPLEMENTED.
 */
export function acceptGrpc(socket: Socket, onCall: (transport: ReceiverTransport) => void): void {
  const session = performServerHandshake(socket, {
    ...SESSION_OPTIONS,
    settings: { maxConcurrentStreams: CALLS_PER_CONNECTION_MAX },
  });
  const hangUp = () => void socket.destroy();
  keepAlive(session, hangUp);
  session.on('error', hangUp).on('close', hangUp);
  session.on('stream', (stream, headers) => {
    const transport = transportOf(stream);
    if (headers[':path'] === STREAM_PATH) {
      onCall(transport);
      return;
    }
    transport.listen({ onData: () => {}, onEnd: () => {} });
    transport.end({
      code: status.UNIMPLEMENTED,
      details: "this port is for servers: ask at the server's address for users",
    });
  });
}

function transportOf(stream: ServerHttp2Stream): ReceiverTransport {
  const canAnswer = () =>
    !stream.closed && !stream.destroyed && stream.session?.destroyed === false;
  return {
    listen({ onData, onEnd }) {
      const over = () => onEnd({ code: status.OK, details: 'OK' });
      stream.on('data', onData).on('end', over).on('close', over).on('error', over);
    },
    welcome(reply) {
      if (!canAnswer()) return;
      stream.session?.setLocalWindowSize(WINDOW_BYTES);
      stream.session?.settings({ initialWindowSize: WINDOW_BYTES });
      stream.respond({ ':status': 200, ...CONTENT_TYPE }, { waitForTrailers: true });
      stream.write(reply);
    },
    end(end) {
      if (!canAnswer()) return;
      const trailers = trailersOf(end);
      if (stream.headersSent)
        stream.once('wantTrailers', () => stream.sendTrailers(trailers)).end();
      else stream.respond({ ':status': 200, ...CONTENT_TYPE, ...trailers }, { endStream: true });
    },
  };
}

function trailersOf({ code, details, isOtherDisk }: StreamEnd): OutgoingHttpHeaders {
  return {
    'grpc-status': code,
    'grpc-message': encodeURI(shortLine(details, DETAILS_CHARS_MAX)),
    ...(isOtherDisk === true && { [Trailer.otherDisk]: '1' }),
  };
}

/** Returns the final gRPC status in these headers or trailers, or null if they have none. */
export function streamEndOf(headers: IncomingHttpHeaders): StreamEnd | null {
  if (headers['grpc-status'] === undefined) return null;
  return {
    code: Number(headers['grpc-status']),
    details: shortLine(percentDecoded(String(headers['grpc-message'] ?? '')), DETAILS_CHARS_MAX),
    isOtherDisk: headers[Trailer.otherDisk] !== undefined,
  };
}

/**
 * Sends HTTP/2 pings until the session ends. Calls `onSilent` if a ping is still unanswered when
 * the next is due.
 */
function keepAlive(session: Http2Session, onSilent: () => void): void {
  let isAnswered = true;
  const timer = setInterval(() => {
    if (!isAnswered || session.destroyed) {
      clearInterval(timer);
      onSilent();
      return;
    }
    isAnswered = false;
    session.ping((error) => {
      isAnswered = error === null;
    });
  }, KEEPALIVE_MS).unref();
  session.once('close', () => clearInterval(timer));
}
