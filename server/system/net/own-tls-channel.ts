import type { Socket } from 'node:net';
import { TLSSocket } from 'node:tls';
import { CallCredentials, ChannelCredentials, type experimental } from '@grpc/grpc-js';

/**
 * grpc-js channel credentials that delegate each connection's TLS handshake to the function
 * `secure`.
 */
export class OwnTlsChannel extends ChannelCredentials {
  readonly #secure: (tcp: Socket) => Promise<Socket>;
  readonly #calls: CallCredentials;

  constructor(secure: (tcp: Socket) => Promise<Socket>, calls = CallCredentials.createEmpty()) {
    super();
    this.#secure = secure;
    this.#calls = calls;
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
        const socket = await this.#secure(tcp);
        return { socket, secure: socket instanceof TLSSocket };
      },
      waitForReady: () => Promise.resolve(),
      getCallCredentials: () => this.#calls,
      destroy: () => {},
    };
  }
}
