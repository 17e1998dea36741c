import { isIP } from 'node:net';
import { userInfo } from 'node:os';
import { join } from 'node:path';
import {
  type LibpqOptions,
  oneOf,
  optionsOf,
  type PostgresEnv,
  refuseUri,
  wholeOf,
} from './options.ts';
import { type PostgresTls, tlsSettingsOf } from './tls.ts';

const METHODS = ['none', 'password', 'md5', 'scram-sha-256', 'gss', 'sspi', 'oauth'] as const;
export type AuthMethod = (typeof METHODS)[number];

const DEFAULT_PORT = '5432';
/**
 * Default connect timeout if the address has a single host. With several hosts, each gets
 * `HOST_MS`.
 */
const ONLY_HOST_MS = 30_000;
const HOST_MS = 10_000;
/**
 * Limit on the connect timeouts of all hosts together, so that the last host is tried before the
 * feed's own timeout.
 */
const ALL_HOSTS_MS_MAX = 90_000;

export interface PostgresHost {
  /** The host name that is matched against the certificate and the password file. */
  readonly name: string;
  /** What to connect to: a host name, an IP address or the folder of a Unix socket. */
  readonly dial: string;
  readonly port: number;
}

/** Connection settings for PostgreSQL, from a libpq URI and the `PG…` environment variables. */
export interface PostgresAddress {
  readonly hosts: readonly PostgresHost[];
  readonly isShuffled: boolean;
  readonly hostMs: number;
  readonly user: string;
  readonly database: string;
  readonly password: string | undefined;
  readonly passfile: string | undefined;
  /** Authentication methods that the server is allowed to request (`require_auth`). */
  readonly methods: readonly AuthMethod[];
  readonly channelBinding: 'prefer' | 'require' | 'disable';
  readonly tls: PostgresTls;
  readonly applicationName: string | undefined;
  readonly serverOptions: string | undefined;
  /**
   * Idle time before TCP keepalive probes. 0 means the system's default, and null disables
   * keepalive.
   */
  readonly keepAliveMs: number | null;
}

/**
 * Parses a libpq connection URI, with defaults from `env`. Throws `unknown_target` for any setting
 * that the feed can't honour as libpq would.
 */
export function parseAddress(text: string, env: PostgresEnv): PostgresAddress {
  const options = optionsOf(text, env);
  const hosts = hostsOf(options);
  const tls = tlsSettingsOf(options, env);
  const channelBinding = oneOf(options, 'channel_binding', ['prefer', 'require', 'disable']);
  if (channelBinding === 'require' && tls.mode === 'disable')
    refuseUri('channel_binding=require needs TLS, and sslmode is disable');
  // The feed only accepts a writable server, which satisfies each of these values.
  oneOf(options, 'target_session_attrs', ['any', 'read-write', 'primary']);
  oneOf(options, 'gssencmode', ['prefer', 'disable']);
  oneOf(options, 'client_encoding', ['UTF8', 'utf8', 'UTF-8', 'utf-8', 'auto']);
  const user = options.user || systemUser(env);
  const idleMs = Math.max(0, wholeOf(options, 'keepalives_idle') ?? 0) * 1_000;
  return {
    hosts,
    isShuffled: oneOf(options, 'load_balance_hosts', ['disable', 'random']) === 'random',
    hostMs: hostMsOf(wholeOf(options, 'connect_timeout'), hosts.length),
    user,
    database: options.dbname || user,
    password: options.password || undefined,
    passfile: options.passfile || (env.HOME && join(env.HOME, '.pgpass')),
    methods: methodsOf(options.require_auth),
    channelBinding,
    tls,
    applicationName: options.application_name || options.fallback_application_name,
    serverOptions: options.options,
    keepAliveMs: wholeOf(options, 'keepalives') === 0 ? null : idleMs,
  };
}

function hostsOf({ host, hostaddr, port }: LibpqOptions): PostgresHost[] {
  const listOf = (text?: string) => (text ? text.split(',') : []);
  const [names, addresses, ports] = [listOf(host), listOf(hostaddr), listOf(port)];
  const length = addresses.length || names.length || 1;
  if (names.length > 0 && names.length !== length)
    refuseUri(`it has ${names.length} hosts for ${length} values of hostaddr`);
  if (ports.length > 1 && ports.length !== length)
    refuseUri(`it has ${ports.length} ports for ${length} hosts`);
  return Array.from({ length }, (_, i) => {
    const [address, portText] = [addresses[i], ports[ports.length === 1 ? 0 : i] || DEFAULT_PORT];
    if (address && isIP(address) === 0) refuseUri('hostaddr takes IP addresses');
    if (!/^\d+$/.test(portText) || Number(portText) < 1 || Number(portText) > 65_535)
      refuseUri('its port must be 1 to 65535');
    const name = names[i] || address || 'localhost';
    return { name, dial: address || name, port: Number(portText) };
  });
}

/**
 * Returns the connect timeout per host, given `connect_timeout` in `seconds`. As in libpq, 0 or
 * less means no limit, but all hosts together never get more than `ALL_HOSTS_MS_MAX`.
 */
function hostMsOf(seconds: number | null, hosts: number): number {
  const usual = hosts === 1 ? ONLY_HOST_MS : HOST_MS;
  const wanted = seconds === null ? usual : seconds > 0 ? seconds * 1_000 : Infinity;
  return Math.min(wanted, ALL_HOSTS_MS_MAX / hosts);
}

/**
 * Parses `require_auth`: a list of the allowed authentication methods or, each prefixed with "!",
 * of the forbidden ones.
 */
function methodsOf(text: string | undefined): readonly AuthMethod[] {
  if (!text) return METHODS;
  const isNegated = text.startsWith('!');
  const named = text.split(',').map((word) => {
    const method = METHODS.find((one) => word === (isNegated ? `!${one}` : one));
    return (
      method ?? refuseUri(`require_auth takes ${METHODS.join(', ')}, all with "!" or all without`)
    );
  });
  return METHODS.filter((method) => named.includes(method) !== isNegated);
}

function systemUser(env: PostgresEnv): string {
  try {
    return env.USER || userInfo().username;
  } catch (error) {
    return refuseUri('it names no user', error);
  }
}
