import { ChannelCredentials } from '@grpc/grpc-js';
import type { ServerTls } from '../tls/server-tls.ts';
import { type Callee, secured } from './dial.ts';
import { OwnTlsChannel } from './own-tls-channel.ts';

/**
 * Gives the credentials for a channel of grpc-js to the users' port of another server. `callee` is
 * asked at each connection, for a new server may have taken the address.
 */
export function serverChannel(callee: () => Callee, tls: ServerTls | null): ChannelCredentials {
  if (tls === null) return ChannelCredentials.createInsecure();
  // The TLS of grpc-js itself keeps the files that it began with, and never falls back.
  return new OwnTlsChannel((tcp) => secured(tcp, callee(), tls));
}
