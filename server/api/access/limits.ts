/** Open streams are checked this often for a grant, token or certificate that has ended. */
export const RECHECK_MS = 200;
/** A file with the keys of tokens is read this often, and no URL is asked more often. */
export const KEYS_LOOK_MS = 5_000;
/** Keys are fetched this often while all is well. A key that was withdrawn counts for so long. */
export const KEYS_FETCH_MS = 60_000;
export const KEYS_FETCH_TIMEOUT_MS = 5_000;
export const KEYS_BYTES_MAX = 1 << 20;
/** The clocks of the identity provider and of this server may differ by this much. */
export const TOKEN_CLOCK_SECONDS = 60;
/** The newest tokens that were found good are remembered, for a signature takes some 0.1 ms. */
export const TOKENS_KEPT = 4_096;
/** Hosts share this many places for new tokens. One that has none waiting always gets one. */
export const TOKEN_CHECKS_WAITING_MAX = 2_048;
/** Streams that are over their name's transfers a second are looked at this often. */
export const ALLOWANCE_LOOK_MS = 10;

/** The log names each loan or deposit of an import, whose calls may have so many. */
export const IMPORT_LOANS_MAX = 512;

/** The slow part of an administrative call goes on for this long after its caller has left. */
export const RETRY_AWAITED_MS = 30_000;
/** While more than so many are under way, one ends as soon as its caller leaves. */
export const TRIES_KEPT_MAX = 16;
