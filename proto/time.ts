// Conversions between units of time. The nanosecond ones are bigints, like the ledger's timestamps.

export const MINUTE_MS = 60_000;
export const HOUR_MS = 60 * MINUTE_MS;
export const DAY_MS = 24 * HOUR_MS;

export const NS_PER_MS = 1_000_000n;
export const NS_PER_SECOND = 1_000_000_000n;
export const DAY_NS = 86_400n * NS_PER_SECOND;
