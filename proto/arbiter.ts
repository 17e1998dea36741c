/**
 * The longest time that servers test a storage bucket before it becomes the arbiter (the
 * tie-breaker between two cities). It exceeds the sum of the test's request timeouts. The caller
 * must wait longer.
 */
export const PROBE_MS_MAX = 40_000;
