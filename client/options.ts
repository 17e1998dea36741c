import { hostAndPort } from './connection/address.ts';
import { ClientError } from './error.ts';
import type { ClientEvent } from './events.ts';

export interface ClientOptions<Address = string> {
  /**
   * The servers as host:port, nearest first. Any server accepts any request, and the client fails
   * over to the next when one is down.
   *
   * An element may be a group of equally near servers, as in `[[a, b, c], far]`. Batches go to its
   * healthy members in round-robin order, and the client uses farther servers only while all
   * members fail.
   *
   * A DNS name stands for all its addresses, in the resolver's order, or in a group as its members. An
   * IPv4 and an IPv6 address count as one server. Certificates are checked against the name.
   */
  readonly addresses: readonly Address[];
  /**
   * The id of the cluster, in 32 hex digits. Servers of any other cluster refuse this client,
   * unless theirs is its successor after a disaster promotion. @default the cluster that answers
   * first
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
   * Coalesces `transfer` calls that are sent together, usually those of one event-loop iteration,
   * into shared messages, if the server supports it. With false, each has its own message, as with
   * generated clients, which is slower.
   * @default true
   */
  readonly bundles?: boolean;
  /**
   * Called when a server fails or connects, after a failover, and when a successor cluster takes
   * over. If it throws, the client emits a warning and continues. @default none
   */
  readonly onEvent?: ((event: ClientEvent) => unknown) | undefined;
  /** If set, the client uses TLS 1.3, and never plaintext. @default plaintext */
  readonly tls?: TlsOptions | undefined;
  /**
   * A JWT that names the caller, or a function that returns one. It needs `tls`.
   *
   * The function is called before the first request, and again when a server refuses the token, for
   * example because it has expired. Requests and watches then continue with the new token, or
   * reject with `unauthenticated` if that is refused too. While the function fails, they wait as
   * they do for an unreachable server. @default the certificate names the caller
   */
  readonly token?: string | (() => string | Promise<string>) | undefined;
  /**
   * Returns the W3C `traceparent` of the code that is calling the client, if it has one. Servers
   * log it with a slow request, also for a transfer in a batch. @default none
   */
  readonly traceparent?: (() => string | undefined) | undefined;
}

/**
 * TLS settings. Certificates and keys are PEM. Files are read for each new connection, so renewed
 * ones need no restart. While they are unusable, for example half written, the client keeps the
 * last valid ones.
 */
export interface TlsOptions {
  /**
   * The file with the CAs that sign the servers' certificates. @default the public CAs that Node
   * trusts
   */
  readonly caFile?: string | undefined;
  /**
   * The file with the client's certificate, followed by its chain. @default none, for use with
   * `token`
   */
  readonly certFile?: string | undefined;
  /** The file with the private key of the client's certificate, without a passphrase. */
  readonly keyFile?: string | undefined;
  /** The CA certificates as PEM, in place of `caFile`. */
  readonly ca?: string | Uint8Array | undefined;
  /** The client's certificate and chain as PEM, in place of `certFile`. */
  readonly cert?: string | Uint8Array | undefined;
  /** The client's private key as PEM, in place of `keyFile`. */
  readonly key?: string | Uint8Array | undefined;
  /**
   * The name that each server's certificate must contain. @default the host or IP address dialled
   */
  readonly serverName?: string | undefined;
}

export interface CloseOptions {
  /**
   * How long to wait for requests in flight, in milliseconds from 0. With Infinity, each request
   * may run until its own timeout.
   */
  readonly waitMs: number;
}

/** The options of a single call. */
export interface CallOptions {
  /** Called each time the request is sent. Every call after the first means a retry. */
  readonly onSent?: () => void;
  /**
   * Aborting this signal ends the call. It then rejects with `aborted`, or with `outcome_unknown`
   * if it may be booked.
   */
  readonly signal?: AbortSignal | undefined;
  /**
   * The call's timeout in milliseconds, from 1 to 2^31-1. The client's `retryWindowMs` applies if
   * it is shorter. On timeout the call rejects with `outcome_unknown` if it may be booked, and
   * otherwise mostly with `unavailable`.
   *
   * For a call that reads many pages or events, this limits the time without any response.
   * @default `retryWindowMs`
   */
  readonly timeoutMs?: number | undefined;
}

export interface ReadOptions extends CallOptions {
  /**
   * Reads a consistent snapshot, which contains each transfer and each chain of linked transfers
   * wholly or not at all, even if it spans units. @default false
   */
  readonly consistent?: boolean | undefined;
}

/** The longest delay that Node's timers support. With a longer one they fire at once. */
export const TIMER_MS_MAX = 2 ** 31 - 1;

export type CheckedOptions = Pick<ClientOptions, 'tls' | 'token' | 'clusterId' | 'traceparent'> & {
  readonly [Name in Exclude<
    keyof ClientOptions,
    'tls' | 'token' | 'clusterId' | 'traceparent'
  >]-?: NonNullable<GroupedOptions[Name]>;
};

export type GroupedOptions = ClientOptions<string | readonly string[]>;

/**
 * Validates a client's options and adds the defaults. Throws `invalid_argument` for values that
 * would otherwise fail later, in the background.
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
const CALL_OPTIONS = [
  'onSent',
  'signal',
  'timeoutMs',
  'balances',
  'acceptRisk',
  'consistent',
  'bothSides',
];

/**
 * Warns once about an option whose name differs from a known one only in case or an `Ms` suffix,
 * such as `timeout`, and so has no effect. It is not refused, because programs may pass their whole
 * configuration.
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

/** Throws `invalid_argument` if a call's options are not valid. */
export function checkCallOptions(options: CallOptions): void {
  // Release 0.1.0 treats a number as no options, such as the index that `map` passes.
  if (typeof options === 'number') return;
  const { signal, timeoutMs, onSent } = checkedObject('options', options);
  warnOfMisspelt(options, CALL_OPTIONS);
  if (timeoutMs !== undefined) inRange('timeoutMs', timeoutMs, 1);
  if (onSent) checkedListener('onSent', onSent);
  if (signal !== undefined && !(signal instanceof AbortSignal)) {
    throw new ClientError('invalid_argument', 'signal: must be an AbortSignal');
  }
}

/**
 * Returns the `consistent` option, false by default. Throws `invalid_argument` if it is not a
 * boolean.
 */
export function isConsistent(options: ReadOptions): boolean {
  return checkedSwitch('consistent', options.consistent ?? false);
}

/** Returns `value` if it is a non-null object, and otherwise throws `invalid_argument`. */
export function checkedObject<Value extends object>(name: string, value: Value): Value {
  if (typeof value === 'object' && value !== null) return value;
  throw new ClientError('invalid_argument', `${name}: ${String(value)}, must be an object`);
}

function checkedAddresses(addresses: unknown): GroupedOptions['addresses'] {
  if (!Array.isArray(addresses)) {
    throw new ClientError('invalid_argument', 'addresses: must be a list of host:port');
  }
  if (addresses.length === 0) {
    throw new ClientError('invalid_argument', 'addresses: empty, needs at least 1');
  }
  return addresses.map((given: unknown, i) => {
    if (!Array.isArray(given)) return checkedAddress(`addresses[${i}]`, given);
    if (given.length === 0) {
      throw new ClientError('invalid_argument', `addresses[${i}]: empty, needs at least 1`);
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

export function checkedSwitch(name: string, value: boolean): boolean {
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
