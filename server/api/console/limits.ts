/**
 * Maximum connections to the console. A new one beyond it evicts the connection that has been idle
 * longest.
 */
export const CONNECTIONS_MAX = 256;
/** Idle timeout of a console connection. It also ends a call in progress. */
export const IDLE_TIMEOUT_MS = 30_000;
/** Maximum pipelined requests awaiting a response. A connection that exceeds it is closed. */
export const UNANSWERED_MAX = 2;
/** Maximum size of a console request. The longest is a page token with a few filters. */
export const REQUEST_BYTES_MAX = 16 << 10;
/**
 * Interval at which a viewer's repeated poll is written to the access log, provided it stays among
 * the LOGGED_POLLS_KEPT newest.
 */
export const POLL_LOGGED_MS = 3_600_000;
export const LOGGED_POLLS_KEPT = 4_096;

/**
 * How long the console's live metrics are cached, so that their cost doesn't grow with the number
 * of open pages.
 */
export const METRICS_CACHE_MS = 200;
/**
 * How long the audit checkpoints are cached, so that their cost doesn't grow with the number of
 * open pages.
 */
export const CHECKPOINTS_CACHE_MS = 1_000;
/** Maximum number of a server's problems that the console lists. The rest are only counted. */
export const PROBLEMS_MAX = 12;

/** Maximum bytes of cluster-view changes in the console's history. The oldest are dropped first. */
export const CHANGES_BYTES_MAX = 512 << 10;
/**
 * Gap between two samples above which the server counts as stalled, and its view of that period as
 * unknown.
 */
export const STALLED_MS = 3_000;

/**
 * Interval at which a server polls a peer for its console address, until the peer first answers.
 */
export const ASK_UNKNOWN_MS = 1_000;
/**
 * Interval at which a peer's known console address is refreshed, because it may be reconfigured.
 */
export const ASK_AGAIN_MS = 60_000;
/** Longest time that serving the page waits for peers whose console address is still unknown. */
export const PAGE_WAIT_MS_MAX = 1_000;
