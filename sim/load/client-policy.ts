import { STREAM_LIMIT as CLIENT_STREAM_PACE } from '../../proto/flow/adaptive-limit.ts';
import type { Random } from '../world/random.ts';

// The retry policy of the simulated clients. It mirrors client/ with its defaults: one pipelined
// stream per client, unary calls for reads and chains, failover through the addresses, exponential
// backoff, keepalive pings with an adaptive timeout, and all other timeouts. It does not model the
// bytes on the wire, HTTP/2 flow control, or that an idle client sends no pings.

/** Default time for which a client retries a request before it gives up. */
export const RETRY_WINDOW_MS = 60_000;
/**
 * Keepalive timeout: a server that answers no ping for this long counts as dead. Pings are sent at
 * half this interval.
 */
export const SILENCE_TIMEOUT_US = 1_000_000;
export const PING_US = SILENCE_TIMEOUT_US / 2;
const STALL_TIMEOUT_US = 10_000_000;
const DELAY_US_MIN = 20_000;
const DELAY_US_MAX = 1_000_000;
/** Initial backoff after an `overloaded` error. It doubles with each further failure. */
const OVERLOADED_US_MIN = 500_000;
const OVERLOADED_US_MAX = 10_000_000;

/**
 * Settings of a stream's adaptive limit on transfers in flight. The real client allows 8,192, but a
 * server reads at most 4,096.
 */
export const STREAM_PACE = { ...CLIENT_STREAM_PACE, max: 4_096 } as const;

/** Error codes that a client does not retry, because another attempt would get the same error. */
export const FINAL_ERRORS: ReadonlySet<string> = new Set([
  'invalid_request',
  'unknown_ledger',
  'release_too_old',
  'archived',
]);
/** Error codes that mean that the server is unavailable or busy, so that a retry may succeed. */
export const TRANSIENT_ERRORS: ReadonlySet<string> = new Set([
  'unavailable',
  'outcome_unknown',
  'overloaded',
  'disk_full',
]);

/**
 * Returns the delay before the next attempt: none until every address has failed once, and then
 * exponential backoff with jitter.
 */
export function retryDelayUs(failures: number, addresses: number, random: Random): number {
  const rounds = failures - addresses;
  if (rounds < 0) return 0;
  const delayUs = Math.min(DELAY_US_MIN * 2 ** Math.min(rounds, 16), DELAY_US_MAX);
  return delayUs * (0.5 + random.next() / 0x2_0000_0000);
}

/**
 * Returns the backoff after an `overloaded` error, with jitter. It applies from the first failure
 * on, because the other servers are usually overloaded too.
 */
export function overloadedDelayUs(failures: number, random: Random): number {
  const delayUs = Math.min(OVERLOADED_US_MIN * 2 ** Math.min(failures - 1, 16), OVERLOADED_US_MAX);
  return delayUs * (0.5 + random.next() / 0x1_0000_0000);
}

export function stallTimeoutUs(failures: number, addresses: number): number {
  return growing(STALL_TIMEOUT_US, failures, addresses);
}

/** Returns the timeout for establishing a connection, after `failures` failed attempts. */
export function connectTimeoutUs(failures: number, addresses: number): number {
  return growing(SILENCE_TIMEOUT_US, failures, addresses);
}

/**
 * Doubles a timeout for each full round of failures over all addresses, up to 16 times its value,
 * because a server may be slow and not dead.
 */
function growing(timeoutUs: number, failures: number, addresses: number): number {
  return timeoutUs * 2 ** Math.min(Math.floor(failures / addresses), 4);
}
