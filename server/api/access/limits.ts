/**
 * Interval at which open streams are rechecked for a revoked grant or an expired token or
 * certificate.
 */
export const RECHECK_MS = 200;
/**
 * Interval at which a file of token keys is reread. Also the minimum interval between fetches of a
 * key URL.
 */
export const KEYS_POLL_MS = 5_000;
/**
 * Interval at which a URL of token keys is fetched while it works. A withdrawn key stays valid
 * until the next fetch.
 */
export const KEYS_FETCH_MS = 60_000;
export const KEYS_FETCH_TIMEOUT_MS = 5_000;
export const KEYS_BYTES_MAX = 1 << 20;
/** Tolerated clock skew between the identity provider and this server. */
export const CLOCK_SKEW_SECONDS = 60;
/** Size of the cache of verified tokens. Checking a signature takes about 0.1 ms. */
export const TOKEN_CACHE_MAX = 4_096;
/**
 * Capacity of the queue of tokens awaiting verification, shared among client hosts. A host with
 * nothing queued can always add one.
 */
export const TOKEN_CHECKS_WAITING_MAX = 2_048;
/** Interval at which streams that wait for their caller's rate limit are polled. */
export const RATE_LIMIT_POLL_MS = 10;

/** Maximum number of loans or deposits in one import call. The access log names each one. */
export const IMPORT_LOANS_MAX = 512;

/**
 * How long a slow administrative operation continues after its caller disconnects, so that a retry
 * can join it.
 */
export const RETRY_AWAITED_MS = 30_000;
/**
 * With more slow administrative operations than this in progress, one is aborted as soon as its
 * caller disconnects, instead of waiting for a retry.
 */
export const FLIGHTS_KEPT_MAX = 16;
