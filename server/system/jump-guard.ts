// Timestamps never go back, so a clock that jumps ahead would move the ledger's time for good. Servers
// that share a time source jump together, and only their stopwatches can tell.

import os from 'node:os';
import type { LogLine } from '../core/log-line.ts';

/** Two readings of the clocks may differ by this much although none was set. */
const NOISE_MS = 20;
/** Some systems tell their uptime in whole seconds. */
const SLEEP_MS_MIN = 2_000;

/** Gives the machine's time without its far jumps ahead. It trusts the time at which it is made. */
export class JumpGuard {
  /** The machine's clock is ahead of the time that this gives by so much. */
  ignoredMs = 0;
  readonly #limitMs: number;
  readonly #log: LogLine;
  // These three are offsets of the machine's clock from the stopwatch.
  #seenMs = Date.now() - performance.now();
  #followedMs = this.#seenMs;
  /** A clock that was set back may return this far. */
  #highestMs = this.#seenMs;
  #uncountedMs = uncountedMs();

  constructor(limitMs: number, log: LogLine) {
    this.#limitMs = limitMs;
    this.#log = log;
  }

  nowMs(): number {
    const machineMs = Date.now();
    const offsetMs = machineMs - performance.now();
    if (Math.abs(offsetMs - this.#seenMs) > NOISE_MS) this.#judge(offsetMs);
    return machineMs - this.ignoredMs;
  }

  /** A jump was a correction if the cluster's time is at least close to the new one. */
  compareWith(clusterMs: number): void {
    if (clusterMs > this.nowMs() + this.ignoredMs - this.#limitMs / 2) this.#follow();
  }

  #judge(offsetMs: number): void {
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

/** This grows while the machine sleeps, which its uptime counts and the stopwatch does not. */
function uncountedMs(): number {
  return os.uptime() * 1_000 - performance.now();
}
