import type { ResultWriter } from './results.ts';
import type { LedgerState } from './state.ts';

/**
 * Starts applying one transfer, account or other operation (event): clears the result in
 * `state.outcome`, and gives it the current timestamp.
 */
export function beginEvent(state: LedgerState): void {
  state.outcome.reset(state.time.lo, state.time.hi);
}

/**
 * Finishes one transfer, account or other operation (event): adds its status to the hash that
 * replicas compare, writes its result, and advances the clock by 1 ns.
 */
export function endEvent(state: LedgerState, status: number, results: ResultWriter): void {
  const { outcome, digest, time } = state;
  digest.event(status, outcome.timestampLo, outcome.timestampHi);
  results.put(state, status);
  time.next();
}
