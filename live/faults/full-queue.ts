import { connect } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';

/**
 * Number of connections that overflows the accept queue of a Node.js process, whose backlog is 511.
 */
const CONNECTIONS = 511 + 20;
const STILL_MS = 100;

export interface FullQueue {
  /** Whether the accept queue is full, so that further connection attempts are silently dropped. */
  readonly isFull: boolean;
  readonly release: () => void;
}

/**
 * Fills the TCP accept queue of a suspended process. Further connection attempts then get no reply,
 * as from a machine that is powered off or firewalled.
 */
export async function fillAcceptQueue(address: string): Promise<FullQueue> {
  const { hostname: host, port } = new URL(`http://${address}`);
  let connected = 0;
  let hasFailed = false;
  const sockets = Array.from({ length: CONNECTIONS }, () => {
    const socket = connect({ host, port: Number(port) });
    socket.on('error', () => {
      hasFailed = true;
    });
    return socket.on('connect', () => {
      connected += 1;
    });
  });
  for (
    let before = 0;
    (connected === 0 && !hasFailed) || connected !== before;
    await sleep(STILL_MS)
  ) {
    before = connected;
  }
  return {
    isFull: connected > 0 && connected < CONNECTIONS,
    release: () => {
      for (const socket of sockets) socket.destroy();
    },
  };
}
