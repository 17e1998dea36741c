// This server's wall clock, which is one vote in the majority's time for the ledger's timestamps
// and deadlines. Certificates and tokens use the machine's clock directly.

import type { LogLine } from '../core/log-line.ts';
import { JumpGuard } from './jump-guard.ts';

let aheadMs = 0;
let guard: JumpGuard | null = null;

/**
 * Returns the ledger's wall time in ms since 1970: the machine's, less any ignored jump, plus any
 * advance by a test.
 */
export function wallMs(): number {
  return (guard?.nowMs() ?? Date.now()) + aheadMs;
}

/** Makes `wallMs` ignore forward jumps of more than `limitMs` from now on. 0 disables the guard. */
export function guardWallClock(limitMs: number, log: LogLine): void {
  guard = limitMs === 0 ? null : new JumpGuard(limitMs, log);
}

export function ignoredJumpMs(): number {
  return guard?.ignoredMs ?? 0;
}

/**
 * `wallMs` ignores a large forward jump of the machine's clock, which may be a fault. This accepts
 * the jump if the cluster's time, from `clusterMs`, shows that the new time is right. Call it
 * periodically.
 */
export function reviewJump(clusterMs: () => number): void {
  if (ignoredJumpMs() > 0) guard!.compareWith(clusterMs() - aheadMs);
}

/**
 * Moves this process's wall clock forward, for tests. Only a server with `movableClock` may call
 * it.
 */
export function advanceWallClock(byMs: number): void {
  aheadMs += byMs;
}
