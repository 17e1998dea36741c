import { CALLS_BYTES_MAX, SHARE_BYTES_MIN, STAFF_RESERVE_BYTES } from './limits.ts';

/**
 * Divides the access log's capacity among caller names. A name may write until its total equals the
 * space still free, which is half of what the other names leave. Totals restart with the server.
 */
export class LogShares {
  readonly #byName = new Map<string, number>();
  #usedBytes = 0;

  /**
   * How full the log is, or the fullest caller's quota if that is higher. At 1, some caller is
   * refused.
   */
  get usedRatio(): number {
    const most = this.#byName.values().reduce((a, b) => Math.max(a, b), 0);
    return Math.max(this.#usedBytes / CALLS_BYTES_MAX, Math.min(1, most / this.#shareBytes));
  }

  /** Returns why the access log accepts no more calls from this name, or null if it does. */
  refusalOf(name: string, isStaff: boolean): string | null {
    if (this.#usedBytes >= CALLS_BYTES_MAX) return 'it is full';
    const own = this.#byName.get(name) ?? 0;
    if (own >= this.#shareBytes) return `${name} has used its share of it`;
    // The end-of-day runner writes a few lines a day, and must close its days whatever others have
    // written.
    const reserve = own < SHARE_BYTES_MIN ? STAFF_RESERVE_BYTES / 2 : STAFF_RESERVE_BYTES;
    const isReserved = !isStaff && CALLS_BYTES_MAX - this.#usedBytes <= reserve;
    return isReserved ? 'the rest of it is reserved for administration' : null;
  }

  add(name: string, bytes: number): void {
    this.#byName.set(name, (this.#byName.get(name) ?? 0) + bytes);
    this.#usedBytes += bytes;
  }

  /**
   * Sets the used space to the measured size of the files. Space freed by archiving is credited to
   * all names in proportion.
   */
  measured(bytes: number): void {
    if (bytes < this.#usedBytes)
      for (const [name, own] of this.#byName)
        this.#byName.set(name, (own * bytes) / this.#usedBytes);
    this.#usedBytes = bytes;
  }

  get #shareBytes(): number {
    return Math.max(CALLS_BYTES_MAX - this.#usedBytes, SHARE_BYTES_MIN);
  }
}
