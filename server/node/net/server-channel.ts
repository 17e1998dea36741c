import { TLSSocket } from 'node:tls';
import { CallCredentials, ChannelCredentials, type experimental } from '@grpc/grpc-js';
import type { ServerTls } from '../tls/server-tls.ts';
import { type Callee, secured } from './dial.ts';

/**
 * Gives the credentials for a channel of grpc-js to the users' port of another server. `callee` is
 * asked at each connection, for a new server may have taken the address.
 */
export function serverChannel(callee: () => Callee, tls: ServerTls | null): ChannelCredentials {
  return tls === null ? ChannelCredentials.createInsecure() : new ServerChannel(callee, tls);
}

/** The TLS of grpc-js itself keeps the files that it began with, and never falls back. */
class ServerChannel extends ChannelCredentials {
  readonly #callee: () => Callee;
  readonly #tls: ServerTls;

  constructor(callee: () => Callee, tls: ServerTls) {
    super();
    this.#callee = callee;
    this.#tls = tls;
  }

  _isSecure(): boolean {
    return true;
  }

  _equals(other: ChannelCredentials): boolean {
    return other === this;
  }

  _createSecureConnector(): experimental.SecureConnector {
    return {
      connect: async (tcp) => {
        const socket = await secured(tcp, this.#callee(), this.#tls);
        return { socket, secure: socket instanceof TLSSocket };
      },
      waitForReady: () => Promise.resolve(),
      getCallCredentials: () => CallCredentials.createEmpty(),
      destroy: () => {},
    };
  }
}
