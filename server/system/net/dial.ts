import { once } from 'node:events';
import { connect, isIP, type Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';
import { peersMaySpeakPlaintext, type ServerTls } from '../tls/server-tls.ts';
import { ShownCertificate } from '../tls/shown-certificate.ts';
import { hostAndPort } from './host-and-port.ts';
import { HANDSHAKE_MS_MAX } from './limits.ts';

/** Another server is expected at this host:port, with this name in its certificate. */
export interface Callee {
  readonly address: string;
  readonly certName: string;
}

/** Somebody answers at the address, but has not proved to be the server that is expected. */
export class WrongCallee extends Error {
  override readonly name = 'WrongCallee';
}

/**
 * Makes a new TCP connection to another server ready for one of the protocols. Nothing is sent over it
 * before the other end has proved its name. If that speaks no TLS, and servers may do without, the
 * result is a second connection in plaintext. A bad certificate is never a reason to fall back.
 */
export async function secured(
  tcp: Socket,
  callee: Callee,
  tls: ServerTls | null,
  protocols: readonly string[] = ['h2'],
  hold: typeof holdToName = holdToName,
): Promise<Socket> {
  if (tls === null) return tcp;
  const { address, certName } = callee;
  const socket = connectTls({
    socket: tcp.setNoDelay(),
    secureContext: tls.credentials.context,
    ALPNProtocols: [...protocols],
    ...(isIP(certName) === 0 && { servername: certName }),
    // Both are checked below. Node's own check of names takes wildcards and common names.
    rejectUnauthorized: false,
    checkServerIdentity: () => undefined,
  });
  try {
    await reach(socket, 'secureConnect');
  } catch (cause) {
    const { code = '' } = cause as NodeJS.ErrnoException;
    const isOtherProtocol = code.startsWith('ERR_SSL_');
    // A server without TLS may hang up so fast that its answer is lost.
    if (peersMaySpeakPlaintext(tls) && (isOtherProtocol || code === 'ECONNRESET')) {
      return reach(connect(hostAndPort(address)), 'connect');
    }
    if (!isOtherProtocol) throw cause;
    const text = `${address} does not use TLS 1.3 (${code}): give that server tls, or this one tls.plaintext 'all' until it has`;
    throw new WrongCallee(text, { cause });
  }
  const refusal = hold(socket, ShownCertificate.of(socket), certName, tls);
  if (refusal === null) return socket;
  socket.destroy();
  throw new WrongCallee(`${address}: ${refusal}`);
}

/**
 * Gives null if the other end is the server with that name, or else the reason. The connection of
 * one that is accepted outlives its certificate, but is closed when its CA leaves the file.
 */
export function holdToName(
  socket: Socket,
  shown: ShownCertificate | null,
  certName: string,
  tls: ServerTls,
): string | null {
  if (shown === null) return 'no certificate was shown: a server needs one';
  const refusalNow = () => shown.serverRefusal(certName, tls.credentials.trust);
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
