import http2 from 'node:http2';
import { connect } from 'node:net';
import { hostAndPort } from '../../client/connection/address.ts';
import { FailedError } from '../../tools/terminal/exit.ts';

/** A command that has heard no server for this long says whom it waits for. */
const SILENT_MS = 1_500;

export const OUTAGE_HINT =
  'bring the servers back; if you cannot, read docs/operate/troubleshoot.md#most-servers-are-gone';

export interface Wait {
  readonly ms: number;
  /** The user has asked for it: servers may yet have to start. */
  readonly isGiven: boolean;
}

interface Refusal {
  readonly address: string;
  readonly error: string;
}

/** Every server refuses the connection, or has no machine that could be found. */
export class NoServerError extends FailedError {
  readonly refusals: readonly Refusal[];

  constructor(refusals: readonly Refusal[]) {
    const where = refusals.map(({ address }) => address).join(', ');
    const why = [...new Set(refusals.map(({ error }) => error))].join(', ');
    super(`no server is running at ${where} (${why})`, {
      code: 'unavailable',
      hint: `start a cluster with 'evenkeel up', or name yours with --servers or EVENKEEL_SERVERS\nif the addresses are right, ${OUTAGE_HINT}`,
    });
    this.refusals = refusals;
  }
}

/**
 * Does `work`, which asks these servers and has a timeout of its own. Throws `NoServerError` as
 * soon as all of them refuse the connection, unless the user has said how long to wait. Tells on
 * stderr whom the work waits for while none of them speaks.
 */
export async function reaching<T>(
  addresses: readonly string[],
  wait: Wait | null,
  work: () => Promise<T>,
): Promise<T> {
  // A session doesn't close a socket that is still connecting, which would keep the process alive.
  const sockets = addresses.map((address) => connect(hostAndPort(address)));
  const greetings = sockets.map((socket) =>
    http2.connect('http://evenkeel', { createConnection: () => socket }),
  );
  const telling = setTimeout(() => {
    const limit = wait === null ? '' : `, for up to ${wait.ms / 1_000} s`;
    console.error(`waiting for an answer from ${addresses.join(', ')}${limit}`);
  }, SILENT_MS);
  // A server that lives speaks first.
  for (const greeting of greetings) greeting.once('remoteSettings', () => clearTimeout(telling));
  const refused = Promise.all(greetings.map(refusalOf)).then((errors) => {
    throw new NoServerError(addresses.map((address, i) => ({ address, error: errors[i]! })));
  });
  refused.catch(() => {});
  try {
    return await (wait?.isGiven === true ? work() : Promise.race([work(), refused]));
  } finally {
    clearTimeout(telling);
    for (const greeting of greetings) greeting.destroy();
    for (const socket of sockets) socket.destroy();
  }
}

/** Gives the reason once there can be no connection. Never settles if there was one. */
function refusalOf(greeting: http2.ClientHttp2Session): Promise<string> {
  return new Promise((resolve) => {
    let isConnected = false;
    greeting.once('connect', () => {
      isConnected = true;
    });
    greeting.on('error', (error: NodeJS.ErrnoException) => {
      if (!isConnected) resolve(error.code ?? error.message);
    });
  });
}
