/**
 * Maximum connections to the metrics port. A new one beyond it evicts the connection that has been
 * idle longest.
 */
export const CONNECTIONS_MAX = 256;
/** Idle timeout of a connection to the metrics port. */
export const IDLE_TIMEOUT_MS = 10_000;
/** Maximum pipelined requests awaiting a response. A connection that exceeds it is closed. */
export const UNANSWERED_MAX = 4;
/**
 * Minimum interval between reads of the institutions' backlog of business days, and the timeout of
 * one read.
 */
export const BACKLOG_READ_MS = 60_000;
