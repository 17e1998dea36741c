/** Open streams are checked this often for a grant, token or certificate that has ended. */
export const RECHECK_MS = 200;
/** The file with the keys of tokens is looked at this often. */
export const TOKEN_KEYS_LOOK_MS = 5_000;
/** The clocks of the identity provider and of this server may differ by this much. */
export const TOKEN_CLOCK_SECONDS = 60;
/** The newest tokens that were found good are remembered, for a signature takes some 0.1 ms. */
export const TOKENS_KEPT = 4_096;
/** Hosts share this many places for new tokens. One that has none waiting always gets one. */
export const TOKEN_CHECKS_WAITING_MAX = 2_048;
/** Streams that are over their name's transfers a second are looked at this often. */
export const ALLOWANCE_LOOK_MS = 10;
