/** The body of a request has at most this size, which is some 6,000 transfers. */
export const BODY_BYTES_MAX = 1 << 20;
/** The file of OpenInstitution may have 4 MiB, and grows by its escapes as a string of JSON. */
export const OPENING_BODY_BYTES_MAX = 12 << 20;
/** A body must arrive whole within this time. */
export const BODY_MS_MAX = 30_000;
/** The bodies that are arriving, or wait for their translation, take at most this much memory. */
export const HELD_BYTES_MAX = 64 << 20;
/** A body up to this size is always taken, and never waits for the translation of a larger one. */
export const SMALL_BODY_BYTES = 16 << 10;
/**
 * The server discards this much of a refused request before it answers. Many clients read no answer
 * until they have sent everything, and would see only a broken connection.
 */
export const DISCARDED_BYTES_MAX = 16 << 20;

/** A connection is closed when nothing has passed over it for this long, and its call is ended. */
export const SILENCE_MS_MAX = 60_000;
/** A connection that asks more while this many answers are not sent yet is closed. */
export const UNANSWERED_MAX = 2;
/** Callers are told to wait this long after status 429 or 503. */
export const RETRY_AFTER_S = 1;
