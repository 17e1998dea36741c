/**
 * The `consensus` setting of real servers in tests that are not about failover. On a busy machine
 * the default would move leaders in the middle of a test.
 */
export const TOLERANT = { stallMs: 5_000 } as const;
