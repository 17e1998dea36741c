/**
 * The servers check a bucket for at most this long before it becomes the arbiter, so the caller must
 * wait longer. It is more than the check's requests can take one after the other.
 */
export const PROBE_MS_MAX = 40_000;
