import type { ResultWriter } from './results.ts';
import type { LedgerState } from './state.ts';

/** Starts an event: resets `state.outcome` to the current timestamp. */
export function beginEvent(state: LedgerState): void {
  state.outcome.reset(state.time.lo, state.time.hi);
}

/**
 * Ends an event: hashes its status into the execution digest, writes its result and advances the
 * clock.
 */
export function endEvent(state: LedgerState, status: number, results: ResultWriter): void {
  const { outcome, digest, time } = state;
  digest.event(status, outcome.timestampLo, outcome.timestampHi);
  results.put(state, status);
  time.next();
}
