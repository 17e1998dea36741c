const LIMB = 0x1_0000_0000;
const HALF = 0x1_0000;
const NS_PER_S = 1_000_000_000;
/** Exclusive bound on a timestamp's high word, because timestamps are below 2^63. */
const HIGH_END = 0x8000_0000;

/**
 * A pending transfer's expiry time (ns) as two unsigned words, computed without BigInt. A timeout
 * in ns can exceed 2^53, so it is multiplied in halves.
 */
export class Deadline {
  lo = 0;
  hi = 0;

  /**
   * Sets the deadline to the timestamp plus `timeoutS` seconds. Returns false if that exceeds 2^63
   * - 1 ns.
   */
  set(timestampLo: number, timestampHi: number, timeoutS: number): boolean {
    const upper = (timeoutS >>> 16) * NS_PER_S;
    const lower = (timeoutS & 0xffff) * NS_PER_S;
    const lo = (upper % HALF) * HALF + (lower % LIMB) + (timestampLo >>> 0);
    this.lo = lo >>> 0;
    this.hi =
      Math.floor(upper / HALF) + Math.floor(lower / LIMB) + timestampHi + Math.floor(lo / LIMB);
    return this.hi < HIGH_END;
  }

  /** Whether the deadline is at or before the time (`lo`, `hi`). */
  isPast(lo: number, hi: number): boolean {
    return this.hi < hi || (this.hi === hi && this.lo <= lo >>> 0);
  }
}
