import http2 from 'node:http2';
import { connect } from 'node:net';
import { hostAndPort } from '../../client/connection/address.ts';
import { ClientError, type ClientErrorCode } from '../../client/index.ts';
import { resolver } from '../../proto/resolver.ts';
import { FailedError } from '../../tools/terminal/exit.ts';

/** Time without a sign of life from any server, after which a command prints that it is waiting. */
const SILENT_MS = 1_500;

export const OUTAGE_HINT =
  'bring the servers back; if you cannot, read docs/operate/troubleshoot.md#most-servers-are-gone';
const DNS_HINT =
  'no name could be looked up: check the names, and read docs/operate/troubleshoot.md#dns-is-slow-or-fails';

const HINTS: Readonly<Partial<Record<ClientErrorCode, string>>> = {
  unavailable: "'evenkeel unit list' shows which servers answer, and which units have a leader",
  unauthenticated:
    'identify yourself with --tls-cert and --tls-key, or with --token-file; both need --tls-ca',
  permission_denied: "'evenkeel access whoami' shows your name and your grants",
  untrusted_server: '--tls-ca and --tls-server-name say which servers to trust',
};

/** The value of `--wait`: how long a command keeps retrying. */
export interface RetryWait {
  readonly ms: number;
  /**
   * Whether the user gave `--wait`. If so, refused connections are retried too, because the servers
   * may still be starting.
   */
  readonly isGiven: boolean;
}

interface ConnectFailure {
  readonly address: string;
  readonly error: string;
}

/** Thrown when no connection can be made to any server: each one refuses it or is unreachable. */
export class NoServerError extends FailedError {
  readonly refusals: readonly ConnectFailure[];

  constructor(refusals: readonly ConnectFailure[]) {
    const where = refusals.map(({ address }) => address).join(', ');
    const why = [...new Set(refusals.map(({ error }) => error))].join(', ');
    const isDns = refusals.every(({ error }) => /EAI_AGAIN|ENOTFOUND/.test(error));
    super(`no server is running at ${where} (${why})`, {
      code: 'unavailable',
      hint: isDns
        ? DNS_HINT
        : `start a cluster with 'evenkeel up', or name yours with --servers or EVENKEEL_SERVERS\nif the addresses are right, ${OUTAGE_HINT}`,
    });
    this.refusals = refusals;
  }
}

/** Wraps a `ClientError` with advice for command-line users, if there is any for its code. */
export function withHint(error: unknown): unknown {
  if (!(error instanceof ClientError)) return error;
  const hint = HINTS[error.code];
  return hint === undefined ? error : new FailedError(error.message, { cause: error, hint });
}

/**
 * Runs `work`, which has its own timeout, while probing `addresses`. Throws `NoServerError` as soon
 * as all connections have failed, unless the user gave `--wait`. Prints a notice on stderr if no
 * server shows a sign of life within 1.5 s.
 */
export async function withProbe<T>(
  addresses: readonly string[],
  wait: RetryWait | null,
  work: () => Promise<T>,
): Promise<T> {
  // Create the sockets here, because an HTTP/2 session does not close one that is still connecting,
  // which would keep the process alive.
  const sockets = addresses.map((address) => connect(hostAndPort(address)));
  const sessions = sockets.map((socket) =>
    http2.connect('http://evenkeel', { createConnection: () => socket }),
  );
  const notice = setTimeout(() => {
    const limit = wait === null ? '' : `, for up to ${wait.ms / 1_000} s`;
    console.error(resolver.explain(`waiting for an answer from ${addresses.join(', ')}${limit}`));
  }, SILENT_MS);
  // A live HTTP/2 server sends its SETTINGS frame unprompted.
  for (const session of sessions) session.once('remoteSettings', () => clearTimeout(notice));
  const refused = Promise.all(sessions.map(failureOf)).then((errors) => {
    throw new NoServerError(addresses.map((address, i) => ({ address, error: errors[i]! })));
  });
  refused.catch(() => {});
  try {
    return await (wait?.isGiven === true ? work() : Promise.race([work(), refused]));
  } finally {
    clearTimeout(notice);
    for (const session of sessions) session.destroy();
    for (const socket of sockets) socket.destroy();
  }
}

/**
 * Resolves with the error's code or message if the connection fails. Never settles if it succeeds.
 */
function failureOf(session: http2.ClientHttp2Session): Promise<string> {
  return new Promise((resolve) => {
    let isConnected = false;
    session.once('connect', () => {
      isConnected = true;
    });
    session.on('error', (error: NodeJS.ErrnoException) => {
      if (!isConnected) resolve(error.code ?? error.message);
    });
  });
}
