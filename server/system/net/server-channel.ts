import { ChannelCredentials } from '@grpc/grpc-js';
import type { ServerTls } from '../tls/server-tls.ts';
import { type DialTarget, securePeer } from './dial.ts';
import { OwnTlsChannel } from './own-tls-channel.ts';

/**
 * Returns grpc-js credentials for a channel to another server's client port. `callee` is evaluated
 * for each connection, because a new server may have taken over the address.
 */
export function serverChannel(callee: () => DialTarget, tls: ServerTls | null): ChannelCredentials {
  if (tls === null) return ChannelCredentials.createInsecure();
  // grpc-js's own TLS never reloads certificates, and never falls back to plaintext.
  return new OwnTlsChannel((tcp) => securePeer(tcp, callee(), tls));
}
