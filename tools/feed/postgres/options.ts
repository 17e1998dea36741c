import { FeedError } from '../error.ts';
import { percentDecoded } from '../percent-decode.ts';

export type PostgresEnv = Readonly<Record<string, string | undefined>>;

/**
 * The libpq options that the feed supports, each with the environment variable for its default, or
 * null if it has none.
 */
const VARIABLES = {
  host: 'PGHOST',
  hostaddr: 'PGHOSTADDR',
  port: 'PGPORT',
  dbname: 'PGDATABASE',
  user: 'PGUSER',
  password: 'PGPASSWORD',
  passfile: 'PGPASSFILE',
  require_auth: 'PGREQUIREAUTH',
  channel_binding: 'PGCHANNELBINDING',
  connect_timeout: 'PGCONNECT_TIMEOUT',
  target_session_attrs: 'PGTARGETSESSIONATTRS',
  load_balance_hosts: 'PGLOADBALANCEHOSTS',
  options: 'PGOPTIONS',
  application_name: 'PGAPPNAME',
  fallback_application_name: null,
  client_encoding: null,
  keepalives: null,
  keepalives_idle: null,
  gssencmode: 'PGGSSENCMODE',
  sslmode: 'PGSSLMODE',
  sslnegotiation: 'PGSSLNEGOTIATION',
  sslrootcert: 'PGSSLROOTCERT',
  sslcrl: 'PGSSLCRL',
  sslcrldir: 'PGSSLCRLDIR',
  sslcert: 'PGSSLCERT',
  sslkey: 'PGSSLKEY',
  sslpassword: null,
  sslcertmode: 'PGSSLCERTMODE',
  sslsni: 'PGSSLSNI',
  sslcompression: 'PGSSLCOMPRESSION',
  ssl_min_protocol_version: 'PGSSLMINPROTOCOLVERSION',
  ssl_max_protocol_version: 'PGSSLMAXPROTOCOLVERSION',
} as const;

export type OptionName = keyof typeof VARIABLES;
export type LibpqOptions = Readonly<Partial<Record<OptionName, string>>>;

/**
 * Matches environment variables that affect where or how securely libpq connects. An unsupported
 * one is refused. Other variables, such as PGDATA and PGTZ, are ignored.
 */
const CONNECTION_VARS =
  /^PG(SSL|GSS|KRB|REQUIRE|CHANNEL|TARGET|OAUTH|(MIN|MAX)PROTOCOL|(SERVICE|REPLICATION|BINARY)$)/;

/**
 * Matches one NAME=VALUE option. A value may not contain "=", so that a wrong separator can't hide
 * the next option in it. Exceptions: a value may end in "=", as passwords do, and `options` may
 * contain it.
 */
const PAIR = /^([^=]+)=([^=]*=*|(?<=^options=)[^?;]*)$/s;

const FORM = 'postgres://[USER@]HOST[:PORT][,HOST[:PORT]...][/DATABASE][?OPTION=VALUE&...]';

/**
 * Parses a connection URI as libpq does, and fills in missing options from the environment. No
 * error message repeats a part of the URI that could be a password.
 */
export function optionsOf(address: string, env: PostgresEnv): LibpqOptions {
  const options: Partial<Record<OptionName, string>> = {};
  const known: readonly unknown[] = Object.values(VARIABLES);
  for (const [name, value] of Object.entries(env)) {
    if (value && CONNECTION_VARS.test(name) && !known.includes(name))
      refuseUri(`the feed doesn't support the variable ${name}: unset it`);
  }
  for (const [name, variable] of Object.entries(VARIABLES)) {
    if (variable !== null && env[variable]) options[name as OptionName] = env[variable];
  }
  const pairs = pairsOf(address);
  const has = (...names: string[]) => pairs.some(([name, value]) => value && names.includes(name));
  for (const [name, value] of pairs) {
    if (Object.hasOwn(VARIABLES, name)) options[name as OptionName] = value;
    else if (name === 'ssl' && value === 'true') requireTls(options);
    else
      refuseUri(
        `"${name}" is not an option of the feed. The options are ${Object.keys(VARIABLES).join(', ')}`,
      );
  }
  // libpq would fall back to plaintext with these options, although the address clearly asks for
  // TLS.
  if (!has('sslmode')) {
    if (has('sslrootcert') && mayBePlain(options)) options.sslmode = 'verify-full';
    else if (has('sslcert', 'sslkey', 'sslcrl', 'sslcrldir')) requireTls(options);
  }
  return options;
}

function mayBePlain({ sslmode = 'prefer' }: LibpqOptions): boolean {
  return ['disable', 'allow', 'prefer'].includes(sslmode);
}

/** Raises `sslmode` to `require` if it would allow plaintext. A stricter mode is kept. */
function requireTls(options: Partial<Record<OptionName, string>>): void {
  if (mayBePlain(options)) options.sslmode = 'require';
}

export function refuseUri(problem: string, cause?: unknown): never {
  throw new FeedError('unknown_target', `the PostgreSQL address can't be used: ${problem}`, {
    cause,
  });
}

/** Returns the value of an option, which must be one of `values`. The first is the default. */
export function oneOf<const T extends string>(
  options: LibpqOptions,
  name: OptionName,
  values: readonly T[],
): T {
  const value = options[name] ?? values[0];
  return (
    values.find((one) => one === value) ??
    refuseUri(`${titleOf(name)} is "${value}", and the feed takes only ${values.join(', ')}`)
  );
}

export function wholeOf(options: LibpqOptions, name: OptionName): number | null {
  const value = options[name];
  if (value === undefined) return null;
  if (/^\s*-?\d{1,9}\s*$/.test(value)) return Number(value);
  return refuseUri(`${titleOf(name)} is "${value}", and must be a whole number`);
}

function titleOf(name: OptionName): string {
  return VARIABLES[name] === null ? name : `${name} (or ${VARIABLES[name]})`;
}

/**
 * Splits a connection URI into decoded options. `URL` can't be used, because it can't parse a list
 * of hosts and decodes "+" as a space.
 */
function pairsOf(address: string): [name: string, value: string][] {
  const parts = /^postgres(?:ql)?:\/\/(?:([^/?]*)@)?([^/?]*)(?:\/([^?]*))?(?:\?(.*))?$/s.exec(
    address,
  );
  if (parts === null) refuseUri(`it must have the form ${FORM}`);
  const [, login = '', hostList = '', dbname = '', query = ''] = parts;
  const [user = '', ...password] = login.split(':');
  const hosts = hostList.split(',').map((text) => {
    const [, inBrackets, name, port = ''] =
      /^(?:\[([^\]]+)\]|([^:[\]]*))(?::(.*))?$/s.exec(text) ??
      refuseUri(`it must have the form ${FORM}`);
    return { host: inBrackets ?? name, port };
  });
  const before = {
    user,
    password: password.join(':'),
    host: hosts.map(({ host }) => host).join(),
    port: hosts.map(({ port }) => port).join(),
    dbname,
  };
  const after = query
    .split('&')
    .filter((pair) => pair !== '')
    .map(
      (pair) =>
        PAIR.exec(pair)?.slice(1) ??
        refuseUri(
          'each option must be NAME=VALUE, with "&" between two. Write "=" in a value as %3D',
        ),
    );
  return [...Object.entries(before).filter(([, value]) => value !== ''), ...after].map(
    ([name = '', value = '']) => [decoded(name), decoded(value)],
  );
}

function decoded(text: string): string {
  if (text.includes('%00')) refuseUri('it has %00, which no name or password may have');
  return percentDecoded(text, refuseUri);
}
