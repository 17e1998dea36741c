// The time by which a server stamps and judges its books. Certificates and tokens go by the machine's.

import type { LogLine } from '../core/log-line.ts';
import { JumpGuard } from './jump-guard.ts';

let aheadMs = 0;
let guard: JumpGuard | null = null;

export function wallMs(): number {
  return (guard?.nowMs() ?? Date.now()) + aheadMs;
}

/** From now on this process ignores jumps ahead of more than `limitMs`, unless that is 0. */
export function guardWallClock(limitMs: number, log: LogLine): void {
  guard = limitMs === 0 ? null : new JumpGuard(limitMs, log);
}

export function ignoredJumpMs(): number {
  return guard?.ignoredMs ?? 0;
}

/** Call this regularly, so that a jump which has corrected the clock is followed. */
export function reviewJump(clusterMs: () => number): void {
  if (ignoredJumpMs() > 0) guard!.compareWith(clusterMs() - aheadMs);
}

/** Only a server with `movableClock` may call this. The clock runs on from there. */
export function advanceWallClock(byMs: number): void {
  aheadMs += byMs;
}
