import type { Socket } from 'node:net';
import { secured } from '../../system/net/dial.ts';
import type { ServerTls } from '../../system/tls/server-tls.ts';
import { LANE_PROTOCOLS } from '../peers/bare-carrier.ts';
import { encodeHello } from '../peers/handshake.ts';
import { OutgoingCall } from '../peers/outgoing-call.ts';
import { probe } from '../peers/probe.ts';

/** No server has this id, so a release that knows no notices refuses the hello. */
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
 * Takes a notice to a peer address, and gives the text of the answer, or null if no connection was
 * made. Whoever listens there may have it: a notice is no secret, and its signature is its proof.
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
