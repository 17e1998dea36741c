import { STREAM_PACE as CLIENT_STREAM_PACE } from '../../proto/flow/pace.ts';
import type { Random } from '../world/random.ts';

// This file mirrors client/ with its defaults: one stream a client with many in flight, calls for
// reads and chains, the way through the addresses, growing delays, pings, patience with who was
// often silent, and all time-outs. It leaves out the bytes, HTTP/2's windows, and that a client
// which waits for nothing sends no pings.

/** A request is tried again for so long before it is given up, unless a load says otherwise. */
export const RETRY_WINDOW_MS = 60_000;
/**
 * A server that leaves pings unanswered for so long counts as dead; pings go out twice as often.
 */
export const SILENCE_TIMEOUT_US = 1_000_000;
export const PING_US = SILENCE_TIMEOUT_US / 2;
const STALL_TIMEOUT_US = 10_000_000;
const DELAY_US_MIN = 20_000;
const DELAY_US_MAX = 1_000_000;
/** An overloaded server asks for so long a pause, and for twice as long with each refusal. */
const OVERLOADED_US_MIN = 500_000;
const OVERLOADED_US_MAX = 10_000_000;

/** The client's own limit for a stream is 8,192 in flight, but a server reads no more than this. */
export const STREAM_PACE = { ...CLIENT_STREAM_PACE, max: 4_096 } as const;

/** These errors say that the request itself is wrong, so no other try would change them. */
export const FINAL_ERRORS: ReadonlySet<string> = new Set([
  'invalid_request',
  'unknown_ledger',
  'release_too_old',
  'archived',
]);
/** These errors say that the server is away or busy. */
export const PASSING_ERRORS: ReadonlySet<string> = new Set([
  'unavailable',
  'outcome_unknown',
  'overloaded',
  'disk_full',
]);

/** Clients try all addresses at once, and then wait longer with each round. */
export function retryDelayUs(failures: number, addresses: number, random: Random): number {
  const rounds = failures - addresses;
  if (rounds < 0) return 0;
  const delayUs = Math.min(DELAY_US_MIN * 2 ** Math.min(rounds, 16), DELAY_US_MAX);
  return delayUs * (0.5 + random.next() / 0x2_0000_0000);
}

/**
 * After a refusal for overload a client waits at once, for the others mostly have too much to do
 * too.
 */
export function overloadedDelayUs(failures: number, random: Random): number {
  const delayUs = Math.min(OVERLOADED_US_MIN * 2 ** Math.min(failures - 1, 16), OVERLOADED_US_MAX);
  return delayUs * (0.5 + random.next() / 0x1_0000_0000);
}

export function stallTimeoutUs(failures: number, addresses: number): number {
  return growing(STALL_TIMEOUT_US, failures, addresses);
}

/** A machine must take a connection within this time. */
export function connectTimeoutUs(failures: number, addresses: number): number {
  return growing(SILENCE_TIMEOUT_US, failures, addresses);
}

/** Time-outs grow with every round over all addresses, since slow is not dead. */
function growing(timeoutUs: number, failures: number, addresses: number): number {
  return timeoutUs * 2 ** Math.min(Math.floor(failures / addresses), 4);
}
