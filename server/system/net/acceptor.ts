import type { Socket } from 'node:net';
import { createServer, type Server, type TLSSocket } from 'node:tls';
import type { Port } from '../tls/credentials.ts';
import type { ServerTls } from '../tls/server-tls.ts';
import { type Handshake, HandshakeQueue } from './handshake-queue.ts';
import { ARRIVAL_BYTES_MAX, ARRIVALS_MAX, HANDSHAKE_MS_MAX } from './limits.ts';

/** TLS begins with a record of this type. HTTP begins with a letter. */
const HANDSHAKE_RECORD = 0x16;
const RECORD_HEADER_BYTES = 5;

interface Arrival extends Handshake {
  readonly take: (socket: Socket) => void;
}

/**
 * Takes the connections of one port, with TLS or without as their first byte says. It judges
 * nobody: a caller that is refused is told why by gRPC, which needs the connection. Each port has an
 * acceptor of its own, so that clients never keep servers waiting.
 */
export class Acceptor {
  /** This server never listens, and only shakes hands. */
  readonly #server: Server;
  /** A caller that names no protocol in its handshake speaks HTTP/1.1. */
  readonly #needsAlpn: boolean;
  readonly #queue = new HandshakeQueue();
  readonly #arrivals = new Map<Socket, Arrival>();
  /** These have not sent their first message whole. They cost no work, and hold no place. */
  readonly #silent = new Map<Socket, NodeJS.Timeout>();

  constructor(tls: ServerTls, port: Port, protocols: readonly string[] = ['h2']) {
    this.#needsAlpn = !protocols.includes('http/1.1');
    this.#server = createServer({
      ...tls.credentials.options[port],
      ALPNProtocols: [...protocols],
      requestCert: true,
      rejectUnauthorized: false,
    });
    tls.onChange(() => this.#server.setSecureContext(tls.credentials.options[port]));
    this.#server.on('secureConnection', (secure) => this.#secured(secure));
    this.#server.on('tlsClientError', (_, secure) => secure.destroy());
  }

  /** `take` gets the socket itself if it is plaintext, or a TLSSocket after its handshake. */
  accept(socket: Socket, take: (socket: Socket) => void): void {
    let bytes = Buffer.alloc(0);
    const read = (chunk: Buffer) => {
      bytes = Buffer.concat([bytes, chunk]);
      if (bytes[0] !== HANDSHAKE_RECORD) {
        this.#forget(socket);
        take(unread());
      } else if (bytes.length > ARRIVAL_BYTES_MAX) socket.destroy();
      else if (holdsRecord(bytes) && this.#endSilence(socket)) this.#queue.add(arrival);
    };
    const unread = () => {
      socket.off('data', read).pause().unshift(bytes);
      bytes = Buffer.alloc(0);
      return socket;
    };
    const arrival: Arrival = {
      host: socket.remoteAddress ?? '',
      begin: () => {
        if (socket.readable) this.#server.emit('connection', unread());
      },
      abort: () => socket.destroy(),
      take,
    };
    this.#arrivals.set(socket, arrival);
    // The socket is read while it waits, so that no work is done for a caller that has left.
    socket.setNoDelay().on('data', read);
    socket.on('error', () => socket.destroy());
    socket.once('close', () => this.#forget(socket));
    const timer = setTimeout(() => socket.destroy(), HANDSHAKE_MS_MAX);
    this.#silent.set(socket, timer);
    if (this.#silent.size > ARRIVALS_MAX) this.#drop(this.#silent.keys().next().value!);
  }

  /** Ends the connections that nobody has taken yet. */
  close(): void {
    for (const socket of this.#arrivals.keys()) this.#drop(socket);
  }

  #secured(secure: TLSSocket): void {
    // Node has no public way from a TLS socket to the one that it wraps.
    const { _parent: socket } = secure as TLSSocket & { _parent: Socket };
    const arrival = this.#arrivals.get(socket);
    this.#forget(socket);
    secure.on('error', () => secure.destroy());
    if (arrival === undefined || (this.#needsAlpn && !secure.alpnProtocol)) secure.destroy();
    else arrival.take(secure);
  }

  #endSilence(socket: Socket): boolean {
    clearTimeout(this.#silent.get(socket));
    return this.#silent.delete(socket);
  }

  #drop(socket: Socket): void {
    this.#forget(socket);
    socket.destroy();
  }

  #forget(socket: Socket): void {
    const arrival = this.#arrivals.get(socket);
    if (arrival === undefined) return;
    this.#arrivals.delete(socket);
    this.#endSilence(socket);
    this.#queue.remove(arrival);
  }
}

function holdsRecord(bytes: Buffer): boolean {
  const contentBytes = bytes.length - RECORD_HEADER_BYTES;
  return contentBytes >= 0 && contentBytes >= bytes.readUInt16BE(3);
}
