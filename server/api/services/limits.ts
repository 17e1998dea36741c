/** A full request, 8,190 transfers with every field set, has 1,269,452 bytes. */
export const REQUEST_BYTES_MAX = 1_310_720;

/** Clients of gRPC take so much in one message unless told otherwise. */
export const ANSWER_BYTES_MAX = 4 << 20;

/**
 * A signed note in a request of the audit log has a line of about 100 bytes for each server that
 * signed it.
 */
export const NOTE_BYTES_MAX = 64 << 10;

/** The server reads no further message of a SubmitTransfers stream while so many are unanswered. */
export const STREAM_REQUESTS_MAX = 4_096;
/** The transfers of a stream's unanswered messages are 65,536 at most. */
export const STREAM_RECORD_BYTES_MAX = 8 << 20;

/** The server reads no further message of a stream while so many of its messages have not begun. */
export const STREAM_WAITING_MAX = 256;
/** The server bundles at most so many messages of one read before it asks for their admission. */
export const STREAM_BUNDLED_MAX = 1_024;

/** A client may send so much ahead of the server's reading, on a stream and on a connection. */
export const WINDOW_BYTES = 4 << 20;
/**
 * The server pings each client so often. Clients of other languages answer an idle connection's
 * ping only every 5 s.
 */
export const KEEPALIVE_MS = 5_000;
/**
 * A client whose line was cut without a word gives back its places, above all its event streams,
 * after a ping and this time.
 */
export const KEEPALIVE_TIMEOUT_MS = 10_000;
export const CALLS_PER_CONNECTION_MAX = 1_024;
/**
 * A call is refused if its connection has more open than the server has places left, so that others
 * always get some.
 */
export const CALLS_MAX = 32_768;
/** A name that is alone leaves this part of the calls, and of the calls of Bank, to others. */
export const CALLS_RESERVE = 1 / 8;
/** One connection too many takes the place of the one that is longest without a call. */
export const CONNECTIONS_MAX = 4_096;
/** HTTP/2 counts 32 bytes for each header beside its name and value. */
export const HEADER_BYTES_MAX = 16 << 10;

/**
 * Some hundred of the largest requests may be here in part. Beyond it the connection that has held
 * most for longest loses some.
 */
export const UNFINISHED_BYTES_MAX = 128 << 20;
/**
 * Node needs so much to keep a piece of a message beside its bytes, which a client may send one by
 * one.
 */
export const PIECE_BYTES = 256;
/** The server looks so often for requests that have not come whole. */
export const UNFINISHED_LOOK_MS = 1_000;
/** A request is ended if nothing more of it came for so many looks. */
export const STANDSTILL_LOOKS_MAX = 30;
/** A request that trickles in is ended after so many looks. */
export const TRICKLE_LOOKS_MAX = 300;
/** A connection that the server has ended may wait for so many looks for its client to read. */
export const CLOSING_LOOKS_MAX = 10;
/** A connection whose certificate was refused is asked to leave after so many looks. */
export const REFUSED_LOOKS_MAX = 5;

/** Each event stream holds a message of at most 256 KiB, or 1 MiB with notes, and 4.3 MiB of balances. */
export const WATCH_STREAMS_MAX = 32;
/** A name may have so many exports. Each has a thread of its own, with a hash of every account. */
export const EXPORTS_MAX = 2;
/** A server takes so many more from other names, so that one name's exports can't keep out a backup. */
export const EXPORTS_RESERVE = 1;
/** An export holds a snapshot of the books open, and is ended if its reader takes nothing for this long. */
export const EXPORT_UNREAD_MS_MAX = 600_000;
/** A server sends so many units at once for the exports of others, each from a thread of its own. */
export const EXPORTED_UNITS_MAX = 4;
/** Streams that have caught up look for news so often. One look is two comparisons. */
export const WATCH_LOOK_MS = 25;
/** A stream that is to say when it has caught up asks the unit's leader so often. */
export const WATCH_CAUGHT_UP_MS = 1_000;
/** Such a stream sends a cursor without an event at most so often, because readers store each one. */
export const WATCH_CURSOR_MS = 3_600_000;
/**
 * Strangers may keep this part of the connections of a full server. A caller with a token is a
 * stranger until its first call, and needs the time to make it.
 */
export const STRANGERS_SHARE = 1 / 8;

/** A server has at most so many calls of the service Bank under way, shared among its callers. */
export const BANK_CALLS_MAX = 1_024;
/** A hundred names and a hundred ids fit in a request of the service Bank many times over. */
export const BANK_REQUEST_BYTES_MAX = 64 << 10;
/** ImportLoans takes 512 loans, and one with every field at its longest has some 450 bytes. */
export const IMPORT_REQUEST_BYTES_MAX = 256 << 10;
/** OpenInstitution takes as large a file as commands read, beside its other fields. */
export const OPENING_REQUEST_BYTES_MAX = (4 << 20) + 64;

/** A caller's refused requests are answered at this rate, if they are larger than a payment. */
export const REFUSED_BYTES_PER_SECOND = 256 << 10;
export const REFUSED_BYTES_FREE = 2 << 10;
/** Decoders give up after a number of values, so a larger request costs little more than this. */
export const REFUSED_BYTES_COUNTED_MAX = 64 << 10;
/** A caller saves up the rate of so long a time. */
export const REFUSED_SAVED_MS = 8_000;
/** A refusal waits at most this long. A caller that is further behind has no large request read. */
export const REFUSAL_HELD_MS_MAX = 2_000;
