/** Maximum size of a JSON request body, which is about 6,000 transfers. */
export const BODY_BYTES_MAX = 1 << 20;
/**
 * Maximum body size for Bank/OpenInstitution, whose file of up to 4 MiB grows when escaped as a
 * JSON string.
 */
export const OPENING_BODY_BYTES_MAX = 12 << 20;
/** Timeout for receiving a whole request body. */
export const BODY_MS_MAX = 30_000;
/** Maximum total memory for request bodies that are arriving or await translation to protobuf. */
export const HELD_BYTES_MAX = 64 << 20;
/**
 * Largest body that is exempt from the memory limit, and never waits behind the translation of a
 * larger one.
 */
export const SMALL_BODY_BYTES = 16 << 10;
/**
 * Maximum bytes of a refused request that are drained before the response. Many clients read
 * nothing until they have sent everything, and would see only a broken connection.
 */
export const DISCARDED_BYTES_MAX = 16 << 20;

/** Idle timeout of a JSON connection. It also ends a call in progress. */
export const IDLE_TIMEOUT_MS = 60_000;
/** Maximum pipelined requests awaiting a response. A connection that exceeds it is closed. */
export const UNANSWERED_MAX = 2;
/** The `Retry-After` header of responses with status 429 or 503, in seconds. */
export const RETRY_AFTER_S = 1;
