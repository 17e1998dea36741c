import type { Server, Socket } from 'node:net';
import { TLSSocket } from 'node:tls';
import { Acceptor } from '../../system/net/acceptor.ts';
import { listenOnAll } from '../../system/net/bind.ts';
import { addressOf } from '../../system/net/connection-info.ts';
import { holdToName } from '../../system/net/dial.ts';
import { peersMaySpeakPlaintext, type ServerTls } from '../../system/tls/server-tls.ts';
import { ShownCertificate } from '../../system/tls/shown-certificate.ts';
import { answerBare, isBare, LANE_PROTOCOLS } from './bare-carrier.ts';
import type { AnsweringCarrier } from './carrier.ts';
import { answerByGrpc } from './grpc-carrier.ts';
import { type Caller, IncomingCall } from './incoming-call.ts';
import { STRANGER_MS_MAX, STRANGERS_MAX } from './limits.ts';

const NO_PLAINTEXT =
  "this server does not accept plaintext from servers: give the caller tls, or this one tls.plaintext 'all' until it has";

/**
 * Listens on the peer port, and passes each incoming stream to `onCall`. Connections without an
 * accepted stream are limited in number and lifetime.
 */
export class PeerListener {
  readonly #tls: ServerTls | null;
  readonly #onCall: (call: IncomingCall) => void;
  readonly #acceptor: Acceptor | null;
  readonly #sockets = new Set<Socket>();
  /**
   * The connections without an accepted stream, oldest first, each with the timer that will close
   * it.
   */
  readonly #strangers = new Map<Socket, NodeJS.Timeout>();
  #servers: readonly Server[] = [];

  constructor(tls: ServerTls | null, onCall: (call: IncomingCall) => void) {
    this.#tls = tls;
    this.#onCall = onCall;
    this.#acceptor = tls === null ? null : new Acceptor(tls, 'peers', LANE_PROTOCOLS);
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
    this.#addStranger(socket);
    socket.once('close', () => {
      this.#sockets.delete(socket);
      this.#removeStranger(socket);
    });
    const caller = this.#callerOf(socket);
    const take = (carrier: AnsweringCarrier) => this.#onCall(new IncomingCall(carrier, caller));
    if (isBare(socket)) take(answerBare(socket));
    else answerByGrpc(socket, take);
  }

  #callerOf(socket: Socket): Caller {
    const tls = this.#tls;
    const isEncrypted = socket instanceof TLSSocket;
    const shown = isEncrypted ? ShownCertificate.of(socket) : null;
    let lanes = 0;
    return {
      address: addressOf(socket),
      refusalAs: (certName) => {
        if (tls !== null && isEncrypted) return holdToName(socket, shown, certName, tls);
        return peersMaySpeakPlaintext(tls) ? null : NO_PLAINTEXT;
      },
      keep: () => {
        lanes += 1;
        this.#removeStranger(socket);
        return () => {
          lanes -= 1;
          if (lanes === 0 && !socket.destroyed) this.#addStranger(socket);
        };
      },
    };
  }

  #addStranger(socket: Socket): void {
    const timer = setTimeout(() => socket.destroy(), STRANGER_MS_MAX);
    this.#strangers.set(socket, timer);
    if (this.#strangers.size <= STRANGERS_MAX) return;
    const oldest = this.#strangers.keys().next().value!;
    this.#removeStranger(oldest);
    oldest.destroy();
  }

  #removeStranger(socket: Socket): void {
    clearTimeout(this.#strangers.get(socket));
    this.#strangers.delete(socket);
  }
}
