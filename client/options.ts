import { hostAndPort } from './connection/address.ts';
import { ClientError } from './error.ts';
import type { ClientEvent } from './events.ts';

export interface ClientOptions<Address = string> {
  /**
   * The servers as host:port, nearest first. Any server accepts any request, and the client fails
   * over to the next when one is down.
   *
   * An element may be a group of equally near servers, as in `[[a, b, c], far]`. Its healthy members
   * take batches in turn, and the client goes farther only while all of them fail.
   */
  readonly addresses: readonly Address[];
  /**
   * The id of the cluster, in 32 hex digits. Servers of any other cluster refuse this client, unless
   * theirs has succeeded that one by a promotion. @default the cluster that answers first
   */
  readonly clusterId?: string | undefined;
  /** How long a request is retried, in milliseconds: 0 or more, or Infinity. @default 60_000 */
  readonly retryWindowMs?: number;
  /**
   * How long a server may take to accept a connection, or to answer a ping while a request is
   * waiting, in milliseconds from 1 to 2^31-1. After that the client fails over to the next server.
   *
   * Detecting an unanswered ping can take up to 1.5 times as long. The timeout for connections
   * grows while no server answers. @default 1_000
   */
  readonly silenceTimeoutMs?: number;
  /**
   * How long a server that answers pings may leave a request unanswered, in milliseconds from 1 to
   * 2^31-1. After that the client fails over to the next server.
   *
   * The timeout grows while no server answers. Keep it well above the latency of a busy cluster,
   * because retries add load. @default 10_000
   */
  readonly stallTimeoutMs?: number;
  /**
   * The maximum number of unanswered `transfer` calls, at least 1. Further ones queue in the
   * client. @default 8_192
   */
  readonly maxInFlight?: number;
  /**
   * Sends the `transfer` calls of one iteration of the event loop as one batch, if the server
   * supports it. With false, each has its own message, as with generated clients, which is slower.
   * @default true
   */
  readonly bundles?: boolean;
  /**
   * Called when a server fails, when another one has taken over, and after a promotion.
   * If it throws, the client emits
   * a warning and continues. @default none
   */
  readonly onEvent?: ((event: ClientEvent) => unknown) | undefined;
  /** With this the client speaks TLS 1.3, and never plaintext. @default plaintext */
  readonly tls?: TlsOptions | undefined;
  /**
   * A JWT that names the caller, or a function that gives one. It needs `tls`.
   *
   * The function is called before the first request, and again when a server refuses its token, as
   * after it has expired. Requests and watches then go on with the new one, or reject with
   * `unauthenticated` if that is refused too. While the function fails, they wait as they do for a
   * server. @default the certificate names the caller
   */
  readonly token?: string | (() => string | Promise<string>) | undefined;
  /**
   * Gives the W3C `traceparent` of the code that is calling the client, if it has one. Servers log
   * it with a slow request, also for a transfer in a batch. @default none
   */
  readonly traceparent?: (() => string | undefined) | undefined;
}

/**
 * Certificates and keys are PEM. Files are read for each new connection, so renewed ones need no
 * restart. While they are unusable, for example half written, the client keeps the last valid ones.
 */
export interface TlsOptions {
  /** The CAs that sign servers. @default the public CAs that Node trusts */
  readonly caFile?: string | undefined;
  /** The client's certificate, with its chain behind it. @default none, for use with `token` */
  readonly certFile?: string | undefined;
  /** The key of that certificate, without a passphrase. */
  readonly keyFile?: string | undefined;
  /** The content itself, in place of `caFile`. */
  readonly ca?: string | Uint8Array | undefined;
  /** The content itself, in place of `certFile`. */
  readonly cert?: string | Uint8Array | undefined;
  /** The content itself, in place of `keyFile`. */
  readonly key?: string | Uint8Array | undefined;
  /** Each server's certificate must bear this name. @default the host or IP address dialled */
  readonly serverName?: string | undefined;
}

export interface CloseOptions {
  /**
   * Requests under way may take this many milliseconds, from 0 on. With Infinity each may take
   * until its own time is over.
   */
  readonly waitMs: number;
}

/** The options of a single call. */
export interface CallOptions {
  /** Called each time that the request is sent. After the first time it is a retry. */
  readonly onSent?: () => void;
  /**
   * Aborting this signal ends the call. It then rejects with `aborted`, or with `outcome_unknown`
   * if it may be booked.
   */
  readonly signal?: AbortSignal | undefined;
  /**
   * The call is given up after this many milliseconds, from 1 to 2^31-1, and at the latest after
   * the client's `retryWindowMs`. It then rejects as it does after that window: with
   * `outcome_unknown` if it may be booked, and otherwise mostly with `unavailable`.
   *
   * Where one call reads many pages or events, this is the time without any answer.
   * @default `retryWindowMs`
   */
  readonly timeoutMs?: number | undefined;
}

export interface ReadOptions extends CallOptions {
  /**
   * The answer has only whole transfers and chains, also if they lie in several units.
   * @default false
   */
  readonly consistent?: boolean | undefined;
}

/** Node's timers fire at once if they are given a longer time. */
export const TIMER_MS_MAX = 2 ** 31 - 1;

export type CheckedOptions = Pick<ClientOptions, 'tls' | 'token' | 'clusterId' | 'traceparent'> & {
  readonly [Name in Exclude<
    keyof ClientOptions,
    'tls' | 'token' | 'clusterId' | 'traceparent'
  >]-?: NonNullable<GroupedOptions[Name]>;
};

export type GroupedOptions = ClientOptions<string | readonly string[]>;

/**
 * Adds the defaults. Throws `invalid_argument` for options that would fail only later, when nobody
 * looks.
 */
export function checkedOptions(options: GroupedOptions): CheckedOptions {
  const checked: CheckedOptions = {
    addresses: checkedAddresses(options?.addresses),
    retryWindowMs: inRange('retryWindowMs', options.retryWindowMs ?? 60_000, 0, Infinity),
    silenceTimeoutMs: inRange('silenceTimeoutMs', options.silenceTimeoutMs ?? 1_000, 1),
    stallTimeoutMs: inRange('stallTimeoutMs', options.stallTimeoutMs ?? 10_000, 1),
    maxInFlight: inRange('maxInFlight', options.maxInFlight ?? 8_192, 1, Infinity),
    bundles: checkedSwitch('bundles', options.bundles ?? true),
    onEvent: checkedListener('onEvent', options.onEvent ?? (() => {})),
    tls: options.tls === undefined ? undefined : checkedObject('tls', options.tls),
    token: options.token,
    traceparent: options.traceparent && checkedListener('traceparent', options.traceparent),
    clusterId: checkedClusterId(options.clusterId),
  };
  if (checked.token !== undefined && checked.tls === undefined) {
    throw new ClientError(
      'invalid_argument',
      'token: needs tls, because anybody could read it otherwise',
    );
  }
  warnOfMisspelt(options, Object.keys(checked));
  return checked;
}

const warned = new Set<string>();
const CALL_OPTIONS = ['onSent', 'signal', 'timeoutMs', 'balances', 'acceptRisk', 'consistent'];

/**
 * Warns once of a name that differs from a known one only by its case or its unit, such as
 * `timeout`, and so does nothing. It is not refused: programs may pass their whole configuration.
 */
function warnOfMisspelt(options: object, known: readonly string[]): void {
  for (const name in options) {
    if (known.includes(name)) continue;
    const meant = known.find((other) => bare(other) === bare(name));
    if (meant === undefined || warned.has(name)) continue;
    warned.add(name);
    process.emitWarning(`the option ${name} does nothing: the name is ${meant}`, 'EvenkeelWarning');
  }
}

function bare(name: string): string {
  return name.toLowerCase().replace(/ms$/, '');
}

/** Throws `invalid_argument` for options of a call that are not valid. */
export function checkCallOptions(options: CallOptions): void {
  // The first release took any number for no options, such as the index that `map` passes.
  if (typeof options === 'number') return;
  const { signal, timeoutMs, onSent } = checkedObject('options', options);
  warnOfMisspelt(options, CALL_OPTIONS);
  if (timeoutMs !== undefined) inRange('timeoutMs', timeoutMs, 1);
  if (onSent) checkedListener('onSent', onSent);
  if (signal !== undefined && !(signal instanceof AbortSignal)) {
    throw new ClientError('invalid_argument', 'signal: must be an AbortSignal');
  }
}

/** Throws `invalid_argument` if the option is neither true nor false. */
export function isConsistent(options: ReadOptions): boolean {
  return checkedSwitch('consistent', options.consistent ?? false);
}

/** Throws `invalid_argument` for null and for whatever else has no fields to read. */
export function checkedObject<Value extends object>(name: string, value: Value): Value {
  if (typeof value === 'object' && value !== null) return value;
  throw new ClientError('invalid_argument', `${name}: ${String(value)}, must be an object`);
}

function checkedAddresses(addresses: unknown): GroupedOptions['addresses'] {
  if (!Array.isArray(addresses)) {
    throw new ClientError('invalid_argument', 'addresses: must be a list of host:port');
  }
  if (addresses.length === 0) {
    throw new ClientError('invalid_argument', 'addresses: none, at least 1');
  }
  return addresses.map((given: unknown, i) => {
    if (!Array.isArray(given)) return checkedAddress(`addresses[${i}]`, given);
    if (given.length === 0) {
      throw new ClientError('invalid_argument', `addresses[${i}]: none, at least 1`);
    }
    return given.map((member: unknown, j) => checkedAddress(`addresses[${i}][${j}]`, member));
  });
}

function checkedAddress(name: string, given: unknown): string {
  const address = String(given).trim();
  try {
    hostAndPort(address);
  } catch (error) {
    throw new ClientError('invalid_argument', `${name}: ${(error as Error).message}`);
  }
  return address;
}

function checkedClusterId(id: string | undefined): string | undefined {
  if (id === undefined || (typeof id === 'string' && /^[0-9a-f]{32}$/.test(id))) return id;
  throw new ClientError(
    'invalid_argument',
    `clusterId: ${String(id)}, must be 32 hex digits in lower case`,
  );
}

function checkedSwitch(name: string, value: boolean): boolean {
  if (typeof value === 'boolean') return value;
  throw new ClientError('invalid_argument', `${name}: ${String(value)}, must be true or false`);
}

function checkedListener<Listener>(name: string, listener: Listener): Listener {
  if (typeof listener === 'function') return listener;
  throw new ClientError('invalid_argument', `${name}: ${String(listener)}, must be a function`);
}

export function inRange(name: string, value: unknown, min: number, max = TIMER_MS_MAX): number {
  if (typeof value === 'number' && value >= min && value <= max) return value;
  const range = max === Infinity ? `at least ${min}` : `${min} to ${max}`;
  throw new ClientError('invalid_argument', `${name}: ${String(value)}, must be ${range}`);
}
