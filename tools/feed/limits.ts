/**
 * Maximum number of event streams that a feed opens at once. A server allows 32, and other clients
 * need some. With more units than streams, the units share them in time slices.
 */
export const STREAMS_MAX = 16;
/**
 * Maximum number of events that a unit reads in one time slice on a shared stream. The server has
 * sent up to 4 MiB ahead when a slice ends, which is wasted, so slices must be much longer than
 * that.
 */
export const SLICE_EVENTS_MAX = 100_000;
/**
 * Timeout for the first batch of a unit's time slice on a shared stream, after which the unit
 * counts as unavailable. It allows the client to try all servers.
 */
export const FIRST_BATCH_MS = 15_000;
/**
 * A unit gives up its time slice on a shared stream after this long without a further batch, or
 * without buffer space.
 */
export const SLICE_IDLE_MS = 5_000;
/**
 * Pause before a caught-up unit is read again, multiplied by the number of units. It applies when
 * units share streams.
 */
export const REST_MS_PER_UNIT = 8;

/**
 * How long a unit's report that it has caught up keeps its lag at 0. After that, the lag counts
 * from the report.
 */
export const CAUGHT_UP_HOLDS_MS = 5_000;

/** Timeout for opening, writing to or closing a feed's target. */
export const TARGET_MS_MAX = 120_000;
/** Timeout for the last write, and again for the close, once the feed has been told to stop. */
export const STOP_MS_MAX = 5_000;

/** First delay of the exponential backoff after a failure. It doubles up to `RETRY_MS_MAX`. */
export const RETRY_MS_MIN = 100;
export const RETRY_MS_MAX = 10_000;
