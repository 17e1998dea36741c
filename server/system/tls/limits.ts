export const DAY_MS = 86_400_000;

/** A server reads its certificate files this often. */
export const RELOAD_MS = 5_000;
/** The log and `status` tell of a certificate's end from this long before, at most. */
export const EXPIRY_NOTICE_MS = 30 * DAY_MS;
/** The alarm that pages sounds from this long before, at most. */
export const EXPIRY_ALARM_MS = DAY_MS;
/** Further certificates of a chain are not looked at, for each may cost checks of signatures. */
export const CHAIN_LENGTH_MAX = 6;
/** RFC 5280 allows a common name this many characters. */
export const COMMON_NAME_CHARS_MAX = 64;
