// Ledger timestamps never go back, so a wall clock that jumps ahead would move the ledger's time
// for good. Servers that share a time source jump together, so only their monotonic clocks reveal
// it.

import os from 'node:os';
import type { LogLine } from '../core/log-line.ts';

/**
 * Change in the offset between wall clock and monotonic clock that counts as noise, not as a jump.
 */
const NOISE_MS = 20;
/**
 * Shortest suspension of the machine that is detected. Some systems report their uptime in whole
 * seconds.
 */
const SLEEP_MS_MIN = 2_000;

/**
 * A wall clock that ignores large forward jumps, which it detects against the monotonic clock. It
 * trusts the time at which it is created.
 */
export class JumpGuard {
  /** How far the machine's clock is ahead of `nowMs()`. 0 while no jump is being ignored. */
  ignoredMs = 0;
  readonly #limitMs: number;
  readonly #log: LogLine;
  // `#seenMs`, `#followedMs` and `#highestMs` are offsets of the wall clock from the monotonic
  // clock.
  #seenMs = Date.now() - performance.now();
  #followedMs = this.#seenMs;
  /**
   * The highest offset of the wall clock that was accepted. A clock that was set back may return
   * this far without counting as a jump.
   */
  #highestMs = this.#seenMs;
  #uncountedMs = uncountedMs();

  constructor(limitMs: number, log: LogLine) {
    this.#limitMs = limitMs;
    this.#log = log;
  }

  nowMs(): number {
    const machineMs = Date.now();
    const offsetMs = machineMs - performance.now();
    if (Math.abs(offsetMs - this.#seenMs) > NOISE_MS) this.#onJump(offsetMs);
    return machineMs - this.ignoredMs;
  }

  /**
   * Stops ignoring a forward jump of the machine's clock if the cluster's time, `clusterMs`, shows
   * that the jump was right: it is near the machine's new time, or later.
   */
  compareWith(clusterMs: number): void {
    if (clusterMs > this.nowMs() + this.ignoredMs - this.#limitMs / 2) this.#follow();
  }

  #onJump(offsetMs: number): void {
    this.#seenMs = offsetMs;
    const sleptMs = uncountedMs() - this.#uncountedMs;
    if (sleptMs >= SLEEP_MS_MIN) {
      this.#uncountedMs += sleptMs;
      this.#followedMs += sleptMs;
      this.#highestMs += sleptMs;
    }
    if (offsetMs - this.#highestMs <= this.#limitMs) this.#follow();
    else this.#ignore(Math.round(offsetMs - this.#followedMs));
  }

  #ignore(jumpMs: number): void {
    const text =
      "the machine's clock has jumped ahead, and is ignored; correct it, and restart the server only if the new time is right";
    if (this.ignoredMs === 0) this.#log('error', text, { jumpMs });
    this.ignoredMs = jumpMs;
  }

  #follow(): void {
    if (this.ignoredMs > 0) this.#log('info', "the machine's clock is followed again");
    this.ignoredMs = 0;
    this.#followedMs = this.#seenMs;
    this.#highestMs = Math.max(this.#highestMs, this.#seenMs);
  }
}

/**
 * Returns uptime minus monotonic time. It grows while the machine is suspended, which only the
 * uptime counts.
 */
function uncountedMs(): number {
  return os.uptime() * 1_000 - performance.now();
}
