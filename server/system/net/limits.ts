/**
 * A port works on this many TLS handshakes at a time. Each takes about 3 ms of the thread that runs
 * consensus, and a server that stands for 150 ms gives its units away.
 */
export const HANDSHAKES_MAX = 8;
/** A caller has this long for its first message, and as long again once its handshake has begun. */
export const HANDSHAKE_MS_MAX = 5_000;
/**
 * A handshake whose caller has not answered within this time is set aside. Otherwise eight callers
 * that fall silent would lock all others out.
 */
export const HANDSHAKE_ASIDE_MS = 100;
/** A host with this many set aside begins no more. It may only be busy, so they keep their time. */
export const HOST_ASIDE_MAX = 32;
/** Beyond this many that were set aside the oldest is ended, for all may go on at once. */
export const HANDSHAKES_ASIDE_MAX = 128;
/** A port holds this many connections that are silent, and as many that wait for a handshake. */
export const ARRIVALS_MAX = 2_048;
/** A caller may send this much before its handshake begins. A TLS record has at most 16 KiB. */
export const ARRIVAL_BYTES_MAX = 20 << 10;

/**
 * An HTTP connection stays open this long after an answer. A load balancer must close idle connections
 * first, or it sends requests into ones that are closing. The usual ones wait for 60 to 600 s.
 */
export const KEEP_ALIVE_MS = 620_000;
