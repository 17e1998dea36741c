/**
 * Maximum encoded size of a message between servers. An entry holds at most 1 MiB, and an append
 * about as much. A larger message is a bug and could never arrive, so the sender throws.
 */
export const MESSAGE_BYTES_MAX = 4 << 20;

/**
 * Maximum encoded size of a frame, which is a batch of messages to one peer. A message that doesn't
 * fit starts the next frame.
 */
export const FRAME_BYTES_MAX = 4 << 20;
/**
 * Maximum size of a message that a peer stream accepts after the handshake: a full frame plus
 * framing overhead.
 */
export const GRPC_MESSAGE_BYTES_MAX = FRAME_BYTES_MAX + (64 << 10);
/** Maximum size of a message that a peer stream accepts before its handshake has succeeded. */
export const HELLO_BYTES_MAX = 96 << 10;

/**
 * Maximum connections to the peer port that carry no accepted stream. One more closes the oldest.
 */
export const UNIDENTIFIED_MAX = 256;
/** How long a connection to the peer port may stay open without an accepted stream. */
export const UNIDENTIFIED_MS_MAX = 5_000;
/** Maximum concurrent HTTP/2 streams on one connection to the peer port. A server needs only 1. */
export const CALLS_PER_CONNECTION_MAX = 4;
/**
 * Maximum refused handshakes logged per second, because anybody who reaches the peer port can cause
 * them.
 */
export const REFUSALS_LOGGED_MAX = 16;

/**
 * Capacity of one peer's queue of control messages, such as heartbeats and votes. Beyond it the
 * oldest are dropped. They are small, and are repeated regularly.
 */
export const CONTROL_QUEUE_BYTES_MAX = 1 << 20;

/**
 * Default capacity of one peer's queue of bulk messages, such as log entries and requests. Beyond
 * it the oldest are dropped and counted.
 */
export const BULK_QUEUE_BYTES_MAX = 32 << 20;

/**
 * Backpressure limit: a peer stream writes no frame while this many bytes are waiting for the
 * kernel. So a slow peer costs at most its queue, this amount and one frame.
 */
export const UNWRITTEN_BYTES_MAX = 4 << 20;

/**
 * The HTTP/2 flow-control window that a receiver grants a peer stream and its connection. With the
 * default of 64 KiB, a 1 MiB append would take 16 iterations of both event loops.
 */
export const WINDOW_BYTES = 8 << 20;

/**
 * How long a queued message may wait for a connection before it is dropped. By then it has been
 * resent, or is out of date.
 */
export const HELD_UNCONNECTED_MS = 500;

/**
 * Initial delay of the exponential backoff between attempts to connect to a peer. Half of each
 * delay is random.
 */
export const BACKOFF_MS_MIN = 10;
/** Maximum delay between attempts to connect to a peer. */
export const BACKOFF_MS_MAX = 500;

/**
 * Timeout of a TCP connection attempt to a peer. Its expiry does not prove that the peer is dead.
 */
export const CONNECT_MS_MAX = 1_000;
/**
 * How long a starting server stays out after a peer has reported another process with its id. It
 * spans several attempts to connect, each of which renews it while that process runs.
 */
export const DUPLICATE_HOLD_MS = 1_500;
/** Timeout for a peer's response to the handshake. */
export const WELCOME_MS_MAX = 2_000;

/**
 * Interval of HTTP/2 pings on a peer stream. If one is unanswered when the next is due, the
 * connection is reopened. TCP alone retransmits minutes apart after a long silence, so a healed
 * link would stay unused.
 */
export const KEEPALIVE_MS = 5_000;
/** Interval of the keepalive messages that each end sends on the bare TLS transport. */
export const KEEPALIVE_BEAT_MS = 2_500;
/**
 * Keepalive intervals without incoming data that the bare TLS transport tolerates. It closes the
 * connection at the next.
 */
export const SILENT_BEATS_MAX = 2;
/**
 * How often a peer stream checks whether an emulated network partition has healed, so that it can
 * connect.
 */
export const SILENT_POLL_MS = 50;

/**
 * Maximum size of a received payload that is copied into a shared chunk. Larger ones get a buffer
 * each.
 */
export const ARENA_SHARED_BYTES_MAX = 32 << 10;
/**
 * Size of a chunk that small received payloads share. So one retained small payload pins at most
 * this much memory.
 */
export const ARENA_CHUNK_BYTES = 64 << 10;

/** Maximum open incoming calls per peer and traffic class. One more ends the oldest. */
export const STREAM_CALLS_MAX = 4;
