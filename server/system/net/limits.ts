/**
 * Maximum concurrent TLS handshakes per port. Each takes about 3 ms of the thread that runs
 * consensus, and a server that stalls for 150 ms hands over its leaderships.
 */
export const HANDSHAKES_MAX = 8;
/**
 * Timeout for a new connection's first message, and again for its TLS handshake once that has
 * begun.
 */
export const HANDSHAKE_MS_MAX = 5_000;
/**
 * Time after which an unfinished TLS handshake is parked: it continues, but frees its slot.
 * Otherwise 8 silent callers would lock out all others.
 */
export const HANDSHAKE_PARK_MS = 100;
/**
 * Number of parked (slow) TLS handshakes at which a host may begin no more. They are not aborted,
 * because the host may only be busy.
 */
export const HOST_PARKED_MAX = 32;
/**
 * Maximum parked (slow) TLS handshakes per port, beyond which the oldest is aborted. All of them
 * could resume at once.
 */
export const PARKED_MAX = 128;
/**
 * Maximum connections per port that have not sent their first message, and separately that wait for
 * a TLS handshake.
 */
export const ARRIVALS_MAX = 2_048;
/**
 * Maximum bytes that a caller may send before its TLS handshake begins. A TLS record has at most 16
 * KiB.
 */
export const ARRIVAL_BYTES_MAX = 20 << 10;

/**
 * How long an idle HTTP connection stays open. It must exceed a load balancer's idle timeout,
 * usually 60 to 600 s, or that would send requests into closing connections.
 */
export const KEEP_ALIVE_MS = 620_000;
