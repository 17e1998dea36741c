import { FeedError } from '../error.ts';
import { percentDecoded } from '../percent-decode.ts';

export const FORMATS = ['json', 'protobuf'] as const;
export type MessageFormat = (typeof FORMATS)[number];

const COMPRESSIONS = ['zstd', 'lz4', 'snappy', 'gzip', 'none'] as const;
export type Compression = (typeof COMPRESSIONS)[number];

const MECHANISMS = ['scram-sha-512', 'scram-sha-256', 'plain', 'oauthbearer'] as const;
export type SaslMechanism = (typeof MECHANISMS)[number];

export const PASSWORD_VARIABLE = 'EVENKEEL_KAFKA_PASSWORD';
export const PASSWORD_ADVICE = `Give --password-file, or set ${PASSWORD_VARIABLE}`;
export const CURSORS_ENDING = '.cursors';

const TOPIC_CHARS_MAX = 249 - CURSORS_ENDING.length;
const PARTITIONS_MAX = 10_000;
const REPLICAS_MAX = 9;
const FORM = 'kafka[+tls]://[USER@]HOST:PORT[,HOST:PORT...][/TOPIC][?OPTION=VALUE&...]';
const OPTIONS = ['format', 'compression', 'partitions', 'replicas', 'ca', 'cert', 'key', 'sasl'];

/** The parsed URL of a Kafka target. Null means that the URL doesn't specify the setting. */
export interface KafkaAddress {
  readonly brokers: readonly string[];
  readonly topic: string | null;
  readonly format: MessageFormat;
  readonly compression: Compression;
  readonly partitions: number | null;
  readonly replicas: number | null;
  readonly tls: TlsFiles | null;
  readonly sasl: Sasl | null;
}

export interface TlsFiles {
  readonly ca: string | null;
  readonly cert: string | null;
  readonly key: string | null;
}

export interface Sasl {
  readonly mechanism: SaslMechanism;
  /** The SASL user name. Empty with `oauthbearer`, whose token names the user. */
  readonly user: string;
}

/**
 * Parses a `kafka://` URL, or throws `unknown_target`. No error message repeats the whole URL,
 * because it might contain a password.
 */
export function parseAddress(text: string): KafkaAddress {
  // `URL` can't parse a list of hosts.
  const parts = /^kafka(\+tls)?:\/\/(?:([^?]*)@)?([^/?]+)(?:\/([^?]*))?(?:\?(.*))?$/.exec(text);
  if (parts === null) refuseAddress(`it must have the form ${FORM}`);
  const [, secure, user = '', hosts = '', topic = '', query = ''] = parts;
  if (user.includes(':')) refuseAddress(`others could read a password in it. ${PASSWORD_ADVICE}`);
  // A password with a question mark would be parsed as options, and shown in their error message.
  if (query.includes('@')) refuseAddress(`it has an "@" after its "?". Write that as %40`);
  const options = optionsOf(query);
  const tls = tlsOf(options, secure !== undefined);
  return {
    brokers: hosts.split(',').map(checkedBroker),
    topic: topic === '' ? null : checkedTopic(topic),
    format: oneOf(options, 'format', FORMATS) ?? 'json',
    compression: oneOf(options, 'compression', COMPRESSIONS) ?? 'zstd',
    partitions: countOf(options, 'partitions', PARTITIONS_MAX),
    replicas: countOf(options, 'replicas', REPLICAS_MAX),
    tls,
    sasl: saslOf(options, percentDecoded(user, refuseAddress), tls !== null),
  };
}

export function topicOf(address: KafkaAddress, feedName: string): string {
  return address.topic ?? checkedTopic(`${feedName}.events`);
}

export function refuseAddress(problem: string): never {
  throw new FeedError('unknown_target', `the Kafka address can't be used: ${problem}`);
}

type Options = ReadonlyMap<string, string>;

function optionsOf(query: string): Options {
  const options = new Map<string, string>();
  for (const pair of query === '' ? [] : query.split('&')) {
    const [name = '', ...rest] = pair.split('=');
    const value = percentDecoded(rest.join('='), refuseAddress);
    if (!OPTIONS.includes(name))
      refuseAddress(`"${name}" is not an option. The options are ${OPTIONS.join(', ')}`);
    if (options.has(name)) refuseAddress(`it has ${name} twice`);
    if (value === '') refuseAddress(`${name} has no value`);
    options.set(name, value);
  }
  return options;
}

function tlsOf(options: Options, isSecure: boolean): TlsFiles | null {
  const [ca = null, cert = null, key = null] = ['ca', 'cert', 'key'].map((n) => options.get(n));
  if (!isSecure && (ca ?? cert ?? key) !== null)
    refuseAddress('ca, cert and key need kafka+tls://');
  if ((cert === null) !== (key === null)) refuseAddress('cert and key must be given together');
  return isSecure ? { ca, cert, key } : null;
}

function saslOf(options: Options, user: string, isSecure: boolean): Sasl | null {
  const given = oneOf(options, 'sasl', MECHANISMS);
  if (given === null && user === '') return null;
  const mechanism = given ?? 'scram-sha-512';
  if (mechanism === 'oauthbearer') {
    if (user !== '') refuseAddress('sasl=oauthbearer takes no user, since the token names one');
  } else if (user === '')
    refuseAddress(`sasl=${mechanism} needs a user, as in kafka+tls://USER@HOST:PORT`);
  if (!isSecure && !mechanism.startsWith('scram')) {
    refuseAddress(`sasl=${mechanism} sends the password in plaintext, and so needs kafka+tls://`);
  }
  return { mechanism, user };
}

function checkedBroker(broker: string): string {
  const port = Number(/^(?:[\w.-]+|\[[\da-f:.]+\]):(\d{1,5})$/i.exec(broker)?.[1] ?? 0);
  if (port < 1 || port > 65_535) refuseAddress(`the broker "${broker}" must be HOST:PORT`);
  return broker;
}

function checkedTopic(topic: string): string {
  if (!/^[a-z\d][\w.-]*$/i.test(topic) || topic.length > TOPIC_CHARS_MAX) {
    refuseAddress(
      `the topic "${topic}" must be up to ${TOPIC_CHARS_MAX} letters, digits, ".", "_" and "-", ` +
        'with a letter or digit first',
    );
  }
  if (topic.endsWith(CURSORS_ENDING)) {
    refuseAddress(`the topic "${topic}" ends in ${CURSORS_ENDING}, which is reserved for cursors`);
  }
  return topic;
}

function oneOf<T extends string>(options: Options, name: string, all: readonly T[]): T | null {
  const value = options.get(name);
  if (value === undefined) return null;
  return (
    all.find((one) => one === value.toLowerCase()) ??
    refuseAddress(`${name} is "${value}", and must be one of ${all.join(', ')}`)
  );
}

function countOf(options: Options, name: string, max: number): number | null {
  const value = options.get(name);
  if (value === undefined) return null;
  if (/^[1-9]\d*$/.test(value) && Number(value) <= max) return Number(value);
  return refuseAddress(`${name} is "${value}", and must be a whole number from 1 to ${max}`);
}
