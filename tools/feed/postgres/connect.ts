import { EventEmitter } from 'node:events';
import { statSync } from 'node:fs';
import type { ConnectionOptions } from 'node:tls';
import pg from 'pg';
import { readSmallFile } from '../../../server/system/text/text-file.ts';
import { FeedError } from '../error.ts';
import type { AuthMethod, PostgresAddress, PostgresHost } from './address.ts';
import { classifyLoginError, denied, lacksTls, mayToggleTls } from './refusals.ts';
import { readTls, type TlsFor } from './tls.ts';

export interface PostgresLogin {
  readonly address: PostgresAddress;
  /** The connection's `application_name`, unless the address sets one. */
  readonly name: string;
  /** A password that overrides any from the address or the environment. */
  readonly password: string | undefined;
  /**
   * Called for each connection that falls back to plaintext, or whose TLS doesn't verify the
   * server's name.
   */
  readonly onWarning: (text: string) => void;
}

const METHOD_OF: Readonly<Record<string, AuthMethod>> = {
  authenticationCleartextPassword: 'password',
  authenticationMD5Password: 'md5',
  authenticationSASL: 'scram-sha-256',
};

const FIELD = String.raw`((?:\\.|[^\\:])*)`;
const LINE = new RegExp(`^(?!#)${Array(5).fill(FIELD).join(':')}`);

/**
 * Connects to the first host that accepts writes. As in libpq, an unreachable host is skipped, and
 * a refused login ends the search.
 */
export async function connectPostgres(login: PostgresLogin): Promise<pg.Client> {
  const { hosts, isShuffled, tls } = login.address;
  const tlsFor = readTls(tls);
  const ordered = hosts
    .map((host, i) => ({ host, place: isShuffled ? Math.random() : i }))
    .sort((a, b) => a.place - b.place);
  const reasons: string[] = [];
  for (const { host } of ordered) {
    try {
      return await connectTo(host, login, tlsFor);
    } catch (cause) {
      const error = classifyLoginError(cause as Error);
      if (error instanceof FeedError) throw error;
      const [first = error] = error instanceof AggregateError ? (error.errors as Error[]) : [];
      reasons.push(`${host.name}:${host.port}: ${first.message}`);
    }
  }
  throw new Error(reasons.join('; '));
}

/**
 * Connects to one host according to `sslmode`. `prefer` and `allow` try both TLS and plaintext, but
 * the second only if the server has no TLS or its rules refuse the first. libpq would also fall
 * back to plaintext after a bad certificate or a wrong password.
 */
async function connectTo(
  host: PostgresHost,
  login: PostgresLogin,
  tlsFor: TlsFor,
): Promise<pg.Client> {
  const { tls, hostMs } = login.address;
  const deadline = AbortSignal.timeout(Math.ceil(hostMs));
  if (tls.mode === 'disable' || host.dial.startsWith('/'))
    return logIn(host, login, false, deadline);
  const warn = (text: string) => login.onWarning(`${host.name}:${host.port} ${text}`);
  const plain = async () => {
    const client = await logIn(host, login, false, deadline);
    warn(
      'gets the events in plaintext: sslmode=verify-full refuses that, and sslmode=disable accepts it',
    );
    return client;
  };
  const secure = async () => {
    const client = await logIn(host, login, tlsFor(host.name), deadline);
    // With channel binding, the server proves its identity through the password.
    if (tls.mode !== 'verify-full' && login.address.channelBinding !== 'require')
      warn(
        `may be another server: sslmode=${tls.mode} does not check its name, as verify-full does`,
      );
    return client;
  };
  if (tls.mode !== 'prefer' && tls.mode !== 'allow') return secure();
  const [first, second] = tls.mode === 'prefer' ? [secure, plain] : [plain, secure];
  try {
    return await first();
  } catch (error) {
    if (!mayToggleTls(error as Error)) throw error;
    return second().catch((other: Error) => {
      throw lacksTls(other) ? error : other;
    });
  }
}

async function logIn(
  host: PostgresHost,
  { address, name, password }: PostgresLogin,
  ssl: ConnectionOptions | false,
  deadline: AbortSignal,
): Promise<pg.Client> {
  const config = {
    host: host.dial,
    port: host.port,
    user: address.user,
    database: address.database,
    password: () => password || passwordOf(address, host),
    ssl,
    sslnegotiation: ssl === false ? 'postgres' : address.tls.negotiation,
    enableChannelBinding: ssl !== false && address.channelBinding !== 'disable',
    application_name: address.applicationName || name,
    options: address.serverOptions,
    keepAlive: address.keepAliveMs !== null,
    keepAliveInitialDelayMillis: address.keepAliveMs ?? 0,
  } satisfies pg.ClientConfig;
  const client = new pg.Client(config);
  // If the connection breaks between two writes, the next write fails.
  client.on('error', () => {});
  const { promise: stopped, reject } = Promise.withResolvers<never>();
  const stop = (error: Error) => {
    reject(error);
    client.connection.stream.destroy();
  };
  const onTimeout = () =>
    stop(new Error(`no answer within ${Math.round(address.hostMs / 1_000)} s`));
  deadline.throwIfAborted();
  deadline.addEventListener('abort', onTimeout);
  guardLogin(client, address, ssl !== false, stop);
  guardParser(client, stop);
  try {
    await Promise.race([stopped, client.connect()]);
    const requested = client.query('show transaction_read_only');
    const [row] = (await Promise.race([stopped, requested])).rows;
    if (row.transaction_read_only === 'on') throw new Error('the server is read-only');
    return client;
  } catch (error) {
    client.connection.stream.destroy();
    throw error;
  } finally {
    deadline.removeEventListener('abort', onTimeout);
  }
}

function passwordOf(address: PostgresAddress, host: PostgresHost): string {
  let password: string | undefined;
  try {
    password = address.password ?? passwordInPassfile(address, host);
  } catch (error) {
    throw denied(`it asks for a password, and ${(error as Error).message}`, error);
  }
  if (password) return password;
  throw denied('it asks for a password');
}

/**
 * Routes exceptions from the `pg` message parser to `stop`. The parser throws on a message that it
 * doesn't know, such as a request for Kerberos, inside a socket handler, which would crash the
 * process.
 */
function guardParser(client: pg.Client, stop: (error: Error) => void): void {
  const connection = client.connection as pg.Connection & {
    attachListeners(stream: EventEmitter): void;
  };
  const attach = connection.attachListeners.bind(connection);
  connection.attachListeners = (stream) => {
    const parsed = new EventEmitter();
    attach(parsed);
    stream.on('data', (bytes: Buffer) => {
      try {
        parsed.emit('data', bytes);
      } catch (error) {
        stop(error as Error);
      }
    });
  };
}

/**
 * Enforces `require_auth`, `channel_binding` and the server's SCRAM proof, by inspecting each
 * message before `pg` does, so that a login is stopped before a password is sent. By itself `pg`
 * answers any authentication request, and trusts a server that ends SCRAM without its proof.
 */
function guardLogin(
  { connection }: pg.Client,
  { methods, channelBinding }: PostgresAddress,
  hasTls: boolean,
  stop: (error: Error) => void,
): void {
  let method: AuthMethod = 'none';
  let [isBound, isProven] = [false, false];
  const onMessage = ({ name, mechanisms }: { name: string; mechanisms?: string[] }) => {
    const requested = METHOD_OF[name];
    const isOver = name === 'authenticationOk' || name === 'readyForQuery';
    if (name === 'authenticationSASLFinal') isProven = true;
    if (requested === undefined && !isOver) return;
    if (requested !== undefined) {
      method = requested;
      isBound = hasTls && mechanisms?.includes('SCRAM-SHA-256-PLUS') === true;
    }
    const refuse = (why: string) => {
      const text = `the feed refuses PostgreSQL's login by the method "${method}": ${why}`;
      stop(new FeedError('access_denied', text));
    };
    if (!methods.includes(method)) refuse('require_auth does not allow it');
    else if (channelBinding === 'require' && !isBound)
      refuse('channel_binding=require needs scram-sha-256 with channel binding over TLS');
    else if (isOver && method === 'scram-sha-256' && !isProven)
      refuse('the server has not proved that it knows the password');
    if (name === 'readyForQuery') connection.off('message', onMessage);
  };
  connection.on('message', onMessage);
}

/**
 * Returns the password of the first matching `HOST:PORT:DATABASE:USER:PASSWORD` line in libpq's
 * password file. Throws if anyone but the owner has access to the file.
 */
function passwordInPassfile(
  { passfile, database, user }: PostgresAddress,
  { name, port }: PostgresHost,
): string | undefined {
  const stats = passfile ? statSync(passfile, { throwIfNoEntry: false }) : undefined;
  if (stats === undefined) return undefined;
  if (!stats.isFile() || (stats.mode & 0o077) !== 0)
    throw new Error(`${passfile} must be a file that only its owner may read`);
  const hosts = name.startsWith('/') ? [name, 'localhost'] : [name];
  const wanted = [hosts, [`${port}`], [database], [user]];
  const plain = (field: string) => field.replace(/\\(.)/g, '$1');
  for (const line of readSmallFile(passfile!).toString().split(/\r?\n/)) {
    const fields = LINE.exec(line)?.slice(1);
    if (fields && wanted.every((all, i) => fields[i] === '*' || all.includes(plain(fields[i]!))))
      return plain(fields[4]!);
  }
  return undefined;
}
