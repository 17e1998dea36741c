import { invariant } from '../invariant.ts';

/**
 * A timestamp (ns) as two signed 32-bit words. V8 would allocate a heap number for an unsigned
 * field above 2^31 on every event. `>>> 0` returns a word's unsigned value.
 */
export class EventTime {
  lo = 0;
  hi = 0;

  set(lo: number, hi: number): void {
    this.lo = lo | 0;
    this.hi = hi | 0;
  }

  isAfter(lo: number, hi: number): boolean {
    return hi < this.hi || (hi === this.hi && lo >>> 0 < this.lo >>> 0);
  }

  /** Advances by 1 ns, to the next event's timestamp. */
  next(): void {
    this.lo = (this.lo + 1) | 0;
    if (this.lo !== 0) return;
    this.hi = (this.hi + 1) | 0;
    invariant(this.hi >= 0, 'a timestamp is past 2^63 - 1');
  }
}
