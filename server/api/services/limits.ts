/** Maximum size of a gRPC request. 8,190 transfers with every field set take 1,269,452 bytes. */
export const REQUEST_BYTES_MAX = 1_310_720;

/** Maximum size of a response to third-party clients: gRPC's default limit on received messages. */
export const RESPONSE_BYTES_MAX = 4 << 20;

/**
 * Maximum size of a signed checkpoint (a C2SP signed note) in a request. It has a line of about 100
 * bytes per signing server.
 */
export const NOTE_BYTES_MAX = 64 << 10;

/** Number of unanswered messages at which the server stops reading a SubmitTransfers stream. */
export const STREAM_REQUESTS_MAX = 4_096;
/**
 * Bytes of unanswered transfers at which the server stops reading a SubmitTransfers stream. That is
 * at most 65,536 transfers.
 */
export const STREAM_RECORD_BYTES_MAX = 8 << 20;

/**
 * Number of messages waiting for admission at which the server stops reading a SubmitTransfers
 * stream.
 */
export const STREAM_WAITING_MAX = 256;
/**
 * Maximum single-transfer messages of a stream that are coalesced before they enter the admission
 * queue.
 */
export const STREAM_COALESCED_MAX = 1_024;

/** The HTTP/2 flow-control window, for each stream and each connection. */
export const WINDOW_BYTES = 4 << 20;
/**
 * Interval of the keepalive pings to each client. Clients in other languages answer a ping on an
 * idle connection only every 5 s.
 */
export const KEEPALIVE_MS = 5_000;
/**
 * Timeout for the reply to a keepalive ping. After it, a silently lost client's connection is
 * closed, which frees its slots, above all its event streams.
 */
export const KEEPALIVE_TIMEOUT_MS = 10_000;
export const CALLS_PER_CONNECTION_MAX = 1_024;
/**
 * Maximum open calls per server. A call is also refused if its connection has more open than remain
 * free, so that other connections always get some.
 */
export const CALLS_MAX = 32_768;
/**
 * Fraction of the call slots, and of those for the service Bank, that a single caller must leave
 * free for others.
 */
export const CALLS_RESERVE = 1 / 8;
/**
 * Maximum client connections per port. A new one beyond it normally evicts the connection that has
 * been idle longest.
 */
export const CONNECTIONS_MAX = 4_096;
/** Maximum size of a call's headers, counted as HTTP/2 does: name, value and 32 bytes each. */
export const HEADER_BYTES_MAX = 16 << 10;

/**
 * Memory limit for partly received requests, about 100 of the largest. Beyond it, requests are
 * ended, starting with the connection that has held the most for longest.
 */
export const PARTIAL_BYTES_MAX = 128 << 20;
/**
 * Node's memory overhead for each buffered chunk of a request. It is counted because a client may
 * send one byte at a time.
 */
export const CHUNK_OVERHEAD = 256;
/**
 * Interval of the sweep for stalled requests and lingering connections. Their timeouts are counted
 * in sweeps.
 */
export const SWEEP_MS = 1_000;
/** Number of 1-second sweeps without a new byte after which an incomplete request is ended. */
export const STALL_SWEEPS_MAX = 30;
/** Number of 1-second sweeps after which a request that is still trickling in is ended. */
export const TRICKLE_SWEEPS_MAX = 300;
/**
 * Number of 1-second sweeps that a connection ended by the server may wait for its client to read
 * the rest.
 */
export const CLOSING_SWEEPS_MAX = 10;
/**
 * Number of 1-second sweeps after which a connection with a refused certificate is closed
 * gracefully.
 */
export const REFUSED_SWEEPS_MAX = 5;

/**
 * Maximum WatchEvents streams per server. Each holds a message of at most 256 KiB (1 MiB with
 * transfer notes), and 4.3 MiB of balances.
 */
export const WATCH_STREAMS_MAX = 32;
/**
 * Maximum concurrent audit exports or backups per caller. Each has its own thread, with a hash of
 * every account.
 */
export const EXPORTS_MAX = 2;
/**
 * Extra export slots beyond EXPORTS_MAX for other callers, so that one caller's exports can't block
 * a backup.
 */
export const EXPORTS_RESERVE = 1;
/**
 * Timeout after which an export whose client reads nothing is ended, because it holds a read
 * snapshot of the books open.
 */
export const EXPORT_UNREAD_MS_MAX = 600_000;
/**
 * Maximum units that a server sends at once for other servers' exports. Each has its own thread.
 */
export const EXPORTED_UNITS_MAX = 4;
/**
 * Interval at which caught-up event streams poll for new events. One poll costs two comparisons.
 */
export const WATCH_POLL_MS = 25;
/**
 * Interval at which an event stream that reports being caught up asks the unit's leader for its
 * current position.
 */
export const WATCH_CAUGHT_UP_MS = 1_000;
/**
 * Minimum interval between cursors that an event stream sends without an event, because readers
 * store each one.
 */
export const WATCH_CURSOR_MS = 3_600_000;
/**
 * Fraction of a full server's connections that may stay unauthenticated without being evicted
 * first. A caller with a token is unauthenticated until its first call, and needs time to make it.
 */
export const ANONYMOUS_RATIO = 1 / 8;

/** Maximum concurrent calls of the service Bank per server, shared fairly among callers. */
export const BANK_CALLS_MAX = 1_024;
/**
 * Maximum size of an ordinary request to the service Bank. It fits 100 names and 100 ids many times
 * over.
 */
export const BANK_REQUEST_BYTES_MAX = 64 << 10;
/**
 * Maximum size of a request that imports a batch: 512 rows of at most about 450 bytes each, and as many
 * for the reason of a block.
 */
export const IMPORT_REQUEST_BYTES_MAX = 512 << 10;
/**
 * Maximum size of an OpenInstitution request: the largest file that commands read, plus the other
 * fields.
 */
export const OPENING_REQUEST_BYTES_MAX = (4 << 20) + 64;

/**
 * Rate to which one caller's invalid or denied requests are throttled, by delaying their errors.
 * Requests up to REFUSED_BYTES_FREE, such as a single payment, are exempt.
 */
export const REFUSED_BYTES_PER_SECOND = 256 << 10;
export const REFUSED_BYTES_FREE = 2 << 10;
/**
 * Maximum bytes charged for one refused request. Decoders give up after a number of values, so a
 * larger request costs little more.
 */
export const REFUSED_BYTES_COUNTED_MAX = 64 << 10;
/**
 * Burst allowance for a caller's refused requests, as time at the rate REFUSED_BYTES_PER_SECOND.
 */
export const REFUSED_BURST_MS = 8_000;
/**
 * Maximum delay of the error for a refused request. A caller that owes more delay has its large
 * requests refused unread.
 */
export const REFUSAL_DELAY_MS_MAX = 2_000;
