import { once } from 'node:events';
import { connect } from 'node:tls';
import { CallCredentials, ChannelCredentials, type experimental, Metadata } from '@grpc/grpc-js';
import { hostAndPort } from '../../client/connection/address.ts';
import { ClientTls } from '../../client/connection/tls.ts';
import type { TlsOptions } from '../../client/index.ts';

/** A user shows these to servers. They are options of the client too. */
export interface UserCredentials {
  readonly tls?: TlsOptions | undefined;
  readonly token?: (() => string) | undefined;
}

/** Lets calls by grpc-js, which the client doesn't have, trust and show what the client would. */
export function userChannels({
  tls,
  token,
}: UserCredentials): (address: string) => ChannelCredentials {
  if (tls === undefined) return () => ChannelCredentials.createInsecure();
  const own = new ClientTls(tls);
  const calls = token === undefined ? CallCredentials.createEmpty() : bearer(token);
  return (address) => new UserChannel(hostAndPort(address).host, own, calls);
}

function bearer(token: () => string): CallCredentials {
  return CallCredentials.createFromMetadataGenerator((_, give) => {
    const headers = new Metadata();
    headers.set('authorization', `Bearer ${token()}`);
    give(null, headers);
  });
}

/** The TLS of grpc-js itself can't dial an IP address. */
class UserChannel extends ChannelCredentials {
  readonly #host: string;
  readonly #tls: ClientTls;
  readonly #calls: CallCredentials;

  constructor(host: string, tls: ClientTls, calls: CallCredentials) {
    super();
    this.#host = host;
    this.#tls = tls;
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
        const socket = connect({ socket: tcp, ...this.#tls.optionsFor(this.#host) });
        // A server that hangs in the handshake must not keep a command from ending.
        socket.unref();
        await once(socket, 'secureConnect');
        return { socket, secure: true };
      },
      waitForReady: () => Promise.resolve(),
      getCallCredentials: () => this.#calls,
      destroy: () => {},
    };
  }
}
