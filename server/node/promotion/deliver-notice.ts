import type { Socket } from 'node:net';
import { securePeer } from '../../system/net/dial.ts';
import type { ServerTls } from '../../system/tls/server-tls.ts';
import { PEER_ALPN } from '../peers/bare-transport.ts';
import { encodeHello } from '../peers/handshake.ts';
import { OutgoingCall } from '../peers/outgoing-call.ts';
import { probeTcp } from '../peers/probe.ts';

/**
 * The handshake fields of a connection that only delivers a promotion notice. They match no server,
 * so a release that doesn't know notices refuses it.
 */
const ANONYMOUS_HELLO = {
  clusterId: '',
  serverId: 0,
  zone: '',
  epoch: 0,
  disk: '',
  logEnd: 0,
  founders: [],
  protocol: { min: 0, max: 0 },
  lane: 'control',
} as const;

/**
 * Delivers a promotion notice to a peer address. Resolves to the text of the response or error, or
 * null if no TCP connection was made. The receiver's identity isn't checked, because a notice is
 * not secret, and its signature is its proof.
 */
export async function deliverNotice(
  address: string,
  notice: string,
  tls: ServerTls | null,
): Promise<string | null> {
  const tcp = await new Promise<Socket | string>((resolve) => void probeTcp(address, resolve));
  if (typeof tcp === 'string') return null;
  const callee = { address, certName: '' };
  let socket = tcp;
  try {
    socket = await securePeer(tcp, callee, tls, PEER_ALPN, () => null);
    return await new Promise<string>((resolve) => {
      const call: OutgoingCall = new OutgoingCall(socket, {
        callee,
        tls: null,
        hello: () => encodeHello({ ...ANONYMOUS_HELLO, notice }),
        onWelcome: () => {
          call.close();
          resolve('no Evenkeel server answers');
        },
        onEnd: ({ details }) => resolve(details),
      });
    });
  } catch (error) {
    return (error as Error).message;
  } finally {
    socket.destroy();
    tcp.destroy();
  }
}
