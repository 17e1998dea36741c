import { once } from 'node:events';
import { connect, isIP, type Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';
import { PeerCertificate } from '../tls/peer-certificate.ts';
import { peersMaySpeakPlaintext, type ServerTls } from '../tls/server-tls.ts';
import { hostAndPort } from './host-and-port.ts';
import { HANDSHAKE_MS_MAX } from './limits.ts';

/** The server to connect to: its host:port, and the name that its certificate must have. */
export interface DialTarget {
  readonly address: string;
  readonly certName: string;
}

/** Something answers at the address, but has not proved to be the expected server. */
export class WrongCallee extends Error {
  override readonly name = 'WrongCallee';
}

/**
 * Upgrades a new TCP connection to a peer to TLS, and verifies the peer's name before anything is
 * sent. If the peer doesn't speak TLS and plaintext is allowed, it returns a new plaintext
 * connection instead. A bad certificate never causes that fallback.
 */
export async function securePeer(
  tcp: Socket,
  callee: DialTarget,
  tls: ServerTls | null,
  protocols: readonly string[] = ['h2'],
  verify: typeof verifyPeer = verifyPeer,
): Promise<Socket> {
  if (tls === null) return tcp;
  const { address, certName } = callee;
  const socket = connectTls({
    socket: tcp.setNoDelay(),
    secureContext: tls.credentials.context,
    ALPNProtocols: [...protocols],
    ...(isIP(certName) === 0 && { servername: certName }),
    // Both are checked below. Node's own name check would accept wildcards and common names.
    rejectUnauthorized: false,
    checkServerIdentity: () => undefined,
  });
  try {
    await reach(socket, 'secureConnect');
  } catch (cause) {
    const { code = '' } = cause as NodeJS.ErrnoException;
    const isOtherProtocol = code.startsWith('ERR_SSL_');
    // A server without TLS may hang up so fast that its response is lost.
    if (peersMaySpeakPlaintext(tls) && (isOtherProtocol || code === 'ECONNRESET')) {
      return reach(connect(hostAndPort(address)), 'connect');
    }
    if (!isOtherProtocol) throw cause;
    const text = `${address} does not use TLS 1.3 (${code}): set tls on that server, or until then set tls.plaintext to 'all' on this server`;
    throw new WrongCallee(text, { cause });
  }
  const refusal = verify(socket, PeerCertificate.of(socket), certName, tls);
  if (refusal === null) return socket;
  socket.destroy();
  throw new WrongCallee(`${address}: ${refusal}`);
}

/**
 * Returns null if the certificate proves the peer to be the server `certName`, or else the reason.
 * An accepted connection outlives its certificate's expiry, but is closed if its CA is no longer
 * trusted.
 */
export function verifyPeer(
  socket: Socket,
  cert: PeerCertificate | null,
  certName: string,
  tls: ServerTls,
): string | null {
  if (cert === null) return 'no certificate was shown: a server needs one';
  const refusalNow = () => cert.serverRefusal(certName, tls.credentials.trust);
  const refusal = refusalNow();
  if (refusal !== null) return refusal;
  const forget = tls.onChange(() => {
    if (refusalNow() !== null) socket.destroy();
  });
  socket.once('close', forget);
  return null;
}

async function reach(socket: Socket, event: 'connect' | 'secureConnect'): Promise<Socket> {
  socket.on('error', () => socket.destroy());
  try {
    await once(socket, event, { signal: AbortSignal.timeout(HANDSHAKE_MS_MAX) });
    return socket;
  } catch (error) {
    socket.destroy();
    throw error;
  }
}
