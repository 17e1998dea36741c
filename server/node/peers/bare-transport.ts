// The "bare" transport of a peer stream: the messages of Peers.Lane directly on TLS, without
// HTTP/2. node:http2 would send each frame only after the event loop has read all sockets once
// more, and it doubles the cost of a small frame.
import type { Socket } from 'node:net';
import { TLSSocket } from 'node:tls';
import { status } from '@grpc/grpc-js';
import { prefixed } from './grpc-wire.ts';
import { encodeStreamEnd } from './handshake.ts';
import { KEEPALIVE_BEAT_MS, SILENT_BEATS_MAX } from './limits.ts';
import type { ReceiverTransport, SenderTransport, TransportEvents } from './transport.ts';

const BARE_PROTOCOL = 'evenkeel-lane/1';
/**
 * The ALPN protocols that both ends of a peer stream offer in the TLS handshake, preferred first.
 */
export const PEER_ALPN = [BARE_PROTOCOL, 'h2'] as const;
const BEAT = prefixed(new Uint8Array(0));

export function isBare(socket: Socket): boolean {
  return socket instanceof TLSSocket && socket.alpnProtocol === BARE_PROTOCOL;
}

export function dialBare(socket: Socket, events: TransportEvents): SenderTransport {
  watch(socket, events);
  return {
    write(bytes, onWritten) {
      socket.write(bytes, (error) => {
        if (!error) onWritten();
      });
    },
    close: () => void socket.destroy(),
  };
}

export function acceptBare(socket: Socket): ReceiverTransport {
  return {
    listen: (events) => watch(socket, events),
    welcome: (reply) => void socket.write(reply),
    end(end) {
      if (socket.writable) socket.end(prefixed(encodeStreamEnd(end)));
    },
  };
}

/**
 * Forwards a socket's events, and runs the keepalive: it sends an empty message every
 * KEEPALIVE_BEAT_MS, and closes the connection if the other end sends nothing at all.
 */
function watch(socket: Socket, { onData, onEnd }: TransportEvents): void {
  const lost = (details: string) => onEnd({ code: status.UNAVAILABLE, details });
  // Count intervals instead of elapsed time, because this process itself may have been paused.
  let silentBeats = 0;
  const timer = setInterval(() => {
    silentBeats += 1;
    if (silentBeats > SILENT_BEATS_MAX) socket.destroy(new Error('the peer has fallen silent'));
    else if (socket.writable && socket.writableLength === 0) socket.write(BEAT);
  }, KEEPALIVE_BEAT_MS).unref();
  socket.on('data', (chunk: Buffer) => {
    silentBeats = 0;
    onData(chunk);
  });
  socket.on('error', (error) => lost(error.message));
  socket.once('close', () => {
    clearInterval(timer);
    lost('connection closed');
  });
}
