/**
 * Maximum number of event streams that a feed opens at once. A server allows 32, and other clients
 * need some. With more units than streams, the units share them in time slices.
 */
export const STREAMS_MAX = 16;
/**
 * With more units than event streams, a feed reads the units in turns (time slices). A turn ends
 * after this many events. Ending one discards up to 4 MiB that the server has sent ahead, so a turn
 * must be much larger than that.
 */
export const SLICE_EVENTS_MAX = 100_000;
/**
 * With more units than event streams, a feed reads the units in turns. If a unit sends nothing for
 * this long at the start of its turn, it counts as unavailable. The time allows the client to try
 * all servers.
 */
export const FIRST_BATCH_MS = 15_000;
/**
 * With more units than event streams, a feed reads the units in turns (time slices). A turn ends
 * early after this long without progress, because no events arrive or the feed's buffer is full.
 */
export const SLICE_IDLE_MS = 5_000;
/**
 * With more units than event streams, a feed reads the units in turns. A unit that has no new
 * events is polled again after this many ms times the number of units.
 */
export const REST_MS_PER_UNIT = 8;

/**
 * After a unit reports that it has no further events for the feed, it counts as up to date (lag 0)
 * for this long. If no newer report arrives, its lag is then measured from that report.
 */
export const CAUGHT_UP_HOLDS_MS = 5_000;

/** Timeout for opening, writing to or closing a feed's target. */
export const TARGET_MS_MAX = 120_000;
/** Timeout for the last write, and again for the close, once the feed has been told to stop. */
export const STOP_MS_MAX = 5_000;

/** First delay of the exponential backoff after a failure. It doubles up to `RETRY_MS_MAX`. */
export const RETRY_MS_MIN = 100;
export const RETRY_MS_MAX = 10_000;
