import { randomInt } from 'node:crypto';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { createServer } from 'node:net';
import { EvenkeelError } from '../../server/core/error.ts';

const HOST = '127.0.0.1';

/**
 * Start of the range from which ports are allocated. The range ends below 32768, where the kernel's
 * ephemeral ports begin, because the kernel could reuse one of those while its server is down.
 */
const FIRST_PORT = 11_000;
const BLOCKS = 140;
const BLOCK_PORTS = 64;

/** Ports that this process has reserved and `freePorts` has not yet returned. */
const unused: number[] = [];
const excluded = new Set<number>();

/**
 * Prevents `freePorts` from returning `ports`, which a user has chosen, even while nobody listens
 * on them.
 */
export function excludePorts(ports: readonly number[]): void {
  for (const port of ports) excluded.add(port);
}

/**
 * Returns `count` TCP ports that nobody listens on. While this process lives, no other call returns
 * them, in this process or another. Throws `port_in_use` if none is left.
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

/**
 * Reserves a block of `BLOCK_PORTS` ports for this process, by locking the block's first port.
 * Throws `port_in_use` if all blocks are taken.
 */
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

/**
 * Takes an inter-process lock by binding a UDP port until the process exits, which leaves the TCP
 * port free. Returns false if the port is taken.
 */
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
