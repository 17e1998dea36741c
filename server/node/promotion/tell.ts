import type { Socket } from 'node:net';
import { secured } from '../../system/net/dial.ts';
import type { ServerTls } from '../../system/tls/server-tls.ts';
import { LANE_PROTOCOLS } from '../peers/bare-carrier.ts';
import { encodeHello } from '../peers/handshake.ts';
import { OutgoingCall } from '../peers/outgoing-call.ts';
import { probe } from '../peers/probe.ts';

/**
 * The handshake fields of a connection that only delivers a promotion notice. They match no server,
 * so a release that doesn't know notices refuses it.
 */
const NOBODY = {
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
export async function tell(
  address: string,
  notice: string,
  tls: ServerTls | null,
): Promise<string | null> {
  const tcp = await new Promise<Socket | string>((resolve) => void probe(address, resolve));
  if (typeof tcp === 'string') return null;
  const callee = { address, certName: '' };
  let socket = tcp;
  try {
    socket = await secured(tcp, callee, tls, LANE_PROTOCOLS, () => null);
    return await new Promise<string>((resolve) => {
      const call: OutgoingCall = new OutgoingCall(socket, {
        callee,
        tls: null,
        hello: () => encodeHello({ ...NOBODY, notice }),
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
