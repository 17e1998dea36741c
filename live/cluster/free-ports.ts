import { randomInt } from 'node:crypto';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { createServer } from 'node:net';
import { EvenkeelError } from '../../server/core/error.ts';

const HOST = '127.0.0.1';

/**
 * The ports end below 32768. From there on, the kernel gives them to outgoing connections and to
 * listeners on port 0, and could do so while the server that they are meant for is not running.
 */
const FIRST_PORT = 11_000;
const BLOCKS = 140;
const BLOCK_PORTS = 64;

/** The ports of this process's blocks that have not been returned yet. */
const unused: number[] = [];
const excluded = new Set<number>();

/** Keeps `freePorts` from returning ports that a user has chosen, even while nobody listens on them. */
export function excludePorts(ports: readonly number[]): void {
  for (const port of ports) excluded.add(port);
}

/**
 * Finds ports that nobody listens on. While this process lives, no other call returns them, here
 * or in another process. Throws `port_in_use` if none is left.
 */
export async function freePorts(count: number): Promise<number[]> {
  const ports: number[] = [];
  while (ports.length < count) {
    const port = unused.shift();
    if (port === undefined) await reserveBlock();
    else if (!excluded.has(port) && (await isFree(port))) ports.push(port);
  }
  return ports;
}

/** A block belongs to the process that has locked its first port. */
async function reserveBlock(): Promise<void> {
  const start = randomInt(BLOCKS);
  for (let i = 0; i < BLOCKS; i++) {
    const first = FIRST_PORT + ((start + i) % BLOCKS) * BLOCK_PORTS;
    if (!(await lock(first))) continue;
    for (let port = first; port < first + BLOCK_PORTS; port++) unused.push(port);
    return;
  }
  const range = `${FIRST_PORT} to ${FIRST_PORT + BLOCKS * BLOCK_PORTS - 1}`;
  const message = `port_in_use: the ports from ${range} are taken. Stop other local clusters.`;
  throw new EvenkeelError('port_in_use', message);
}

/** Binds a UDP port until the process exits, which leaves the TCP port free. False if it is taken. */
async function lock(port: number): Promise<boolean> {
  const socket = createSocket('udp4').unref();
  try {
    const bound = once(socket, 'listening');
    socket.bind(port, HOST);
    await bound;
    return true;
  } catch (error) {
    socket.close();
    if ((error as NodeJS.ErrnoException).code === 'EADDRINUSE') return false;
    throw error;
  }
}

export async function isFree(port: number): Promise<boolean> {
  try {
    await close(await listen(port));
    return true;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EADDRINUSE') return false;
    throw error;
  }
}

type Server = ReturnType<typeof createServer>;

function listen(port: number): Promise<Server> {
  return new Promise((resolve, reject) => {
    const server = createServer();
    server.once('error', reject);
    server.listen(port, HOST, () => resolve(server));
  });
}

function close(server: Server): Promise<void> {
  return new Promise((resolve) => server.close(() => resolve()));
}
