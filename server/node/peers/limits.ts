/**
 * A message may have this many encoded bytes. An entry holds at most 1 MiB, and an append about as
 * much. A larger message is a defect of the sender and could never arrive, so it is refused there.
 */
export const MESSAGE_BYTES_MAX = 4 << 20;

/**
 * A frame may have this many encoded bytes. It is closed before the message that would pass this
 * limit.
 */
export const FRAME_BYTES_MAX = 4 << 20;
/** gRPC must let a full frame pass, with its framing. */
export const GRPC_MESSAGE_BYTES_MAX = FRAME_BYTES_MAX + (64 << 10);
/** A caller that has not been welcomed may send a message of this size. */
export const HELLO_BYTES_MAX = 16 << 10;

/** The peers' port keeps this many connections that carry no lane, each for this long. */
export const STRANGERS_MAX = 256;
export const STRANGER_MS_MAX = 5_000;
/** A server makes one call on each connection. */
export const CALLS_PER_CONNECTION_MAX = 4;
/** Anybody who reaches the port can be refused, so the log takes only this many a second. */
export const REFUSALS_LOGGED_MAX = 16;

/**
 * Control messages that wait for one peer may take this much. They are small, and each heartbeat
 * repeats them.
 */
export const CONTROL_QUEUE_BYTES_MAX = 1 << 20;

/**
 * Bulk messages that wait for one peer may take this much. The oldest are then dropped and counted.
 */
export const BULK_QUEUE_BYTES_MAX = 32 << 20;

/**
 * No frame is written while this many bytes of a lane wait for the kernel to take them. A
 * slow peer therefore costs its queue, this much and one frame, and never more.
 */
export const UNWRITTEN_BYTES_MAX = 4 << 20;

/**
 * A receiver grants a stream and a connection this HTTP/2 flow-control window. With the default of
 * 64 KiB an append of 1 MiB takes sixteen turns of both event loops.
 */
export const WINDOW_BYTES = 8 << 20;

/**
 * Messages that wait longer for a connection are dropped. By then they have been repeated, or are
 * out of date.
 */
export const HELD_UNCONNECTED_MS = 500;

/**
 * The pause before the next attempt to connect doubles from the first value to the second. Half of
 * it is random.
 */
export const BACKOFF_MS_MIN = 10;
export const BACKOFF_MS_MAX = 500;

/**
 * A connection attempt, or a welcome, that takes longer counts as silence. It does not prove that
 * the peer is dead.
 */
export const CONNECT_MS_MAX = 1_000;
export const WELCOME_MS_MAX = 2_000;

/**
 * HTTP/2 pings are sent this often, and each must be answered before the next.
 * Otherwise the connection is opened again. TCP repeats lost packets minutes apart after a long
 * silence, so a healed link would stay unused for long.
 */
export const KEEPALIVE_MS = 5_000;
/** On a bare lane each end sends something this often, and bears so many turns of silence. */
export const BEAT_MS = 2_500;
export const SILENT_BEATS_MAX = 2;
/** A link that is emulated as silent is checked this often, to open a connection once it is not. */
export const SILENT_POLL_MS = 50;

/** Payloads up to this size are copied into shared chunks. Larger ones get a buffer each. */
export const ARENA_SHARED_BYTES_MAX = 32 << 10;
/** A shared chunk has this size, so one payload that is kept holds at most this much memory. */
export const ARENA_CHUNK_BYTES = 64 << 10;

/** A peer may have this many streams open on one lane. One more ends the oldest. */
export const LANE_CALLS_MAX = 4;
