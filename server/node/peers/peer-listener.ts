import type { Server, Socket } from 'node:net';
import { TLSSocket } from 'node:tls';
import { TlsAcceptor } from '../../system/net/acceptor.ts';
import { listenOnAll } from '../../system/net/bind.ts';
import { addressOf } from '../../system/net/connection-info.ts';
import { verifyPeer } from '../../system/net/dial.ts';
import { PeerCertificate } from '../../system/tls/peer-certificate.ts';
import { peersMaySpeakPlaintext, type ServerTls } from '../../system/tls/server-tls.ts';
import { acceptBare, isBare, PEER_ALPN } from './bare-transport.ts';
import { acceptGrpc } from './grpc-transport.ts';
import { IncomingCall, type RemoteEnd } from './incoming-call.ts';
import { UNIDENTIFIED_MAX, UNIDENTIFIED_MS_MAX } from './limits.ts';
import type { ReceiverTransport } from './transport.ts';

const NO_PLAINTEXT =
  "this server does not accept plaintext from servers: set tls on the calling server, or until then set tls.plaintext to 'all' on this server";

/**
 * Listens on the peer port, and passes each incoming stream to `onCall`. Connections without an
 * accepted stream are limited in number and lifetime.
 */
export class PeerListener {
  readonly #tls: ServerTls | null;
  readonly #onCall: (call: IncomingCall) => void;
  readonly #acceptor: TlsAcceptor | null;
  readonly #sockets = new Set<Socket>();
  /**
   * The connections without an accepted stream, oldest first, each with the timer that will close
   * it.
   */
  readonly #unidentified = new Map<Socket, NodeJS.Timeout>();
  #servers: readonly Server[] = [];

  constructor(tls: ServerTls | null, onCall: (call: IncomingCall) => void) {
    this.#tls = tls;
    this.#onCall = onCall;
    this.#acceptor = tls === null ? null : new TlsAcceptor(tls, 'peers', PEER_ALPN);
  }

  /** Starts listening at this host:port. Throws `port_in_use`. */
  async listen(address: string): Promise<void> {
    this.#servers = await listenOnAll(address, (socket) => {
      if (this.#acceptor === null) this.#serve(socket);
      else this.#acceptor.accept(socket, (accepted) => this.#serve(accepted));
    });
  }

  /**
   * Closes the port and then all connections. In that order, a peer that reconnects is refused, and
   * so knows that this server is gone.
   */
  close(): void {
    for (const server of this.#servers) server.close();
    this.#acceptor?.close();
    for (const socket of this.#sockets) socket.destroy();
  }

  #serve(socket: Socket): void {
    this.#sockets.add(socket);
    this.#addUnidentified(socket);
    socket.once('close', () => {
      this.#sockets.delete(socket);
      this.#removeUnidentified(socket);
    });
    const caller = this.#callerOf(socket);
    const take = (transport: ReceiverTransport) =>
      this.#onCall(new IncomingCall(transport, caller));
    if (isBare(socket)) take(acceptBare(socket));
    else acceptGrpc(socket, take);
  }

  #callerOf(socket: Socket): RemoteEnd {
    const tls = this.#tls;
    const isEncrypted = socket instanceof TLSSocket;
    const shown = isEncrypted ? PeerCertificate.of(socket) : null;
    let streams = 0;
    return {
      address: addressOf(socket),
      refusalAs: (certName) => {
        if (tls !== null && isEncrypted) return verifyPeer(socket, shown, certName, tls);
        return peersMaySpeakPlaintext(tls) ? null : NO_PLAINTEXT;
      },
      keep: () => {
        streams += 1;
        this.#removeUnidentified(socket);
        return () => {
          streams -= 1;
          if (streams === 0 && !socket.destroyed) this.#addUnidentified(socket);
        };
      },
    };
  }

  #addUnidentified(socket: Socket): void {
    const timer = setTimeout(() => socket.destroy(), UNIDENTIFIED_MS_MAX);
    this.#unidentified.set(socket, timer);
    if (this.#unidentified.size <= UNIDENTIFIED_MAX) return;
    const oldest = this.#unidentified.keys().next().value!;
    this.#removeUnidentified(oldest);
    oldest.destroy();
  }

  #removeUnidentified(socket: Socket): void {
    clearTimeout(this.#unidentified.get(socket));
    this.#unidentified.delete(socket);
  }
}
