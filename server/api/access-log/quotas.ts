import { CALLS_BYTES_MAX, QUOTA_BYTES_MIN, STAFF_RESERVE_BYTES } from './limits.ts';

/**
 * Divides the access log's capacity among caller names. A name may write until its total equals the
 * space still free, which is half of what the other names leave. Totals restart with the server.
 */
export class LogQuotas {
  readonly #byName = new Map<string, number>();
  #usedBytes = 0;

  /**
   * How full the log is, or the fullest caller's quota if that is higher. At 1, some caller is
   * refused.
   */
  get usedRatio(): number {
    const most = this.#byName.values().reduce((a, b) => Math.max(a, b), 0);
    return Math.max(this.#usedBytes / CALLS_BYTES_MAX, Math.min(1, most / this.#quotaBytes));
  }

  /** Returns why the access log accepts no more calls from this name, or null if it does. */
  refusalOf(name: string, isStaff: boolean): string | null {
    if (this.#usedBytes >= CALLS_BYTES_MAX) return 'it is full';
    const used = this.#byName.get(name) ?? 0;
    if (used >= this.#quotaBytes) return `${name} has used its share of it`;
    // The end-of-day runner writes a few lines a day, and must close its days whatever others have
    // written.
    const reserve = used < QUOTA_BYTES_MIN ? STAFF_RESERVE_BYTES / 2 : STAFF_RESERVE_BYTES;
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
  setUsedBytes(bytes: number): void {
    if (bytes < this.#usedBytes)
      for (const [name, used] of this.#byName)
        this.#byName.set(name, (used * bytes) / this.#usedBytes);
    this.#usedBytes = bytes;
  }

  get #quotaBytes(): number {
    return Math.max(CALLS_BYTES_MAX - this.#usedBytes, QUOTA_BYTES_MIN);
  }
}
