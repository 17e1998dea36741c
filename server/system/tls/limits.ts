import { DAY_MS } from '../../../proto/time.ts';

/** Interval at which a server rereads its certificate files. */
export const RELOAD_MS = 5_000;
/** Longest time before a certificate's expiry at which the server's log and `status` warn of it. */
export const EXPIRY_NOTICE_MS = 30 * DAY_MS;
/** Longest time before a certificate's expiry at which the critical alert fires. */
export const EXPIRY_ALARM_MS = DAY_MS;
/**
 * Maximum number of certificates that are read from a presented chain, because each may cost
 * signature checks.
 */
export const CHAIN_LENGTH_MAX = 6;
/** Maximum length of a common name, from RFC 5280. */
export const COMMON_NAME_CHARS_MAX = 64;
