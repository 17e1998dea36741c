import type { Socket } from 'node:net';
import { createServer, type Server, type TLSSocket } from 'node:tls';
import type { PortKind } from '../tls/credentials.ts';
import type { ServerTls } from '../tls/server-tls.ts';
import { type Handshake, HandshakeQueue } from './handshake-queue.ts';
import { ARRIVAL_BYTES_MAX, ARRIVALS_MAX, HANDSHAKE_MS_MAX } from './limits.ts';

/**
 * The first byte of a TLS connection (the record type of a handshake). Plaintext HTTP begins with a
 * letter.
 */
const HANDSHAKE_RECORD = 0x16;
const RECORD_HEADER_BYTES = 5;

interface Arrival extends Handshake {
  readonly take: (socket: Socket) => void;
}

/**
 * Accepts one port's connections as TLS or plaintext, depending on their first byte. It leaves
 * authorization to the layer above, which needs the connection to tell a caller why it is refused.
 * Each port has its own acceptor, so that clients never delay peers.
 */
export class TlsAcceptor {
  /** A TLS server that never listens, and only performs the handshakes. */
  readonly #server: Server;
  /** Whether clients must negotiate a protocol by ALPN. One that names none speaks HTTP/1.1. */
  readonly #needsAlpn: boolean;
  readonly #queue = new HandshakeQueue();
  readonly #arrivals = new Map<Socket, Arrival>();
  /**
   * The connections that have not sent a complete first TLS record, with their timeouts. They cost
   * no CPU, and hold no handshake slot.
   */
  readonly #silent = new Map<Socket, NodeJS.Timeout>();

  constructor(tls: ServerTls, port: PortKind, protocols: readonly string[] = ['h2']) {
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

  /**
   * Takes over a new socket. `take` gets the socket itself if it is plaintext, or a TLSSocket after
   * the handshake.
   */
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
    // Keep reading while the socket waits, so that no handshake is done for a caller that has gone.
    socket.setNoDelay().on('data', read);
    socket.on('error', () => socket.destroy());
    socket.once('close', () => this.#forget(socket));
    const timer = setTimeout(() => socket.destroy(), HANDSHAKE_MS_MAX);
    this.#silent.set(socket, timer);
    if (this.#silent.size > ARRIVALS_MAX) this.#drop(this.#silent.keys().next().value!);
  }

  /** Closes the connections that have not been handed over yet. */
  close(): void {
    for (const socket of this.#arrivals.keys()) this.#drop(socket);
  }

  #secured(secure: TLSSocket): void {
    // Node has no public way to get the raw socket under a TLS socket.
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
