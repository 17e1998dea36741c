import { once } from 'node:events';
import type { Socket } from 'node:net';
import { connect } from 'node:tls';
import { CallCredentials, ChannelCredentials, Metadata } from '@grpc/grpc-js';
import { hostAndPort } from '../../client/connection/address.ts';
import { ClientTls } from '../../client/connection/tls.ts';
import type { TlsOptions } from '../../client/index.ts';
import { OwnTlsChannel } from '../../server/node/net/own-tls-channel.ts';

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
  return (address) => {
    const { host } = hostAndPort(address);
    return new OwnTlsChannel((tcp) => secured(tcp, host, own), calls);
  };
}

function bearer(token: () => string): CallCredentials {
  return CallCredentials.createFromMetadataGenerator((_, give) => {
    const headers = new Metadata();
    headers.set('authorization', `Bearer ${token()}`);
    give(null, headers);
  });
}

/** The TLS of grpc-js itself can't dial an IP address. */
async function secured(tcp: Socket, host: string, tls: ClientTls): Promise<Socket> {
  const socket = connect({ socket: tcp, ...tls.optionsFor(host) });
  // A server that hangs in the handshake must not keep a command from ending.
  socket.unref();
  await once(socket, 'secureConnect');
  return socket;
}
