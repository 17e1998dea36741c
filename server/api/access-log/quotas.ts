import { QUOTA_BYTES_MIN, STAFF_RESERVE_BYTES } from './limits.ts';

/**
 * Divides the access log's disk space among callers, so that one of them can't fill it. A caller
 * may write until it has used as much as is still free, so it gets at most half of what the others
 * leave. The usage per caller starts at 0 when the server restarts.
 */
export class LogQuotas {
  readonly #byName = new Map<string, number>();
  readonly #capacityBytes: number;
  #usedBytes = 0;

  constructor(capacityBytes: number) {
    this.#capacityBytes = capacityBytes;
  }

  /**
   * How close the access log is to refusing calls: the used fraction of its capacity, or of any one
   * caller's quota, whichever is highest. At 1, some caller is refused.
   */
  get usedRatio(): number {
    const most = this.#byName.values().reduce((a, b) => Math.max(a, b), 0);
    return Math.max(this.#usedBytes / this.#capacityBytes, Math.min(1, most / this.#quotaBytes));
  }

  /** Returns why the access log accepts no more calls from this name, or null if it does. */
  refusalOf(name: string, isStaff: boolean): string | null {
    if (this.#usedBytes >= this.#capacityBytes) return 'it is full';
    const used = this.#byName.get(name) ?? 0;
    if (used >= this.#quotaBytes) return `${name} has used its share of the log`;
    // The end-of-day runner writes a few lines a day, and must close its days whatever others have
    // written.
    const reserve = used < QUOTA_BYTES_MIN ? STAFF_RESERVE_BYTES / 2 : STAFF_RESERVE_BYTES;
    const isReserved = !isStaff && this.#capacityBytes - this.#usedBytes <= reserve;
    return isReserved ? 'the remaining space is reserved for administration' : null;
  }

  /** Counts written bytes. With `name` null they take up space, but nobody's quota. */
  add(name: string | null, bytes: number): void {
    if (name !== null) this.#byName.set(name, (this.#byName.get(name) ?? 0) + bytes);
    this.#usedBytes += bytes;
  }

  /**
   * Sets the used space to the measured size of the access log's files. If they have shrunk because
   * old ones were archived, each caller's usage shrinks in proportion.
   */
  setUsedBytes(bytes: number): void {
    if (bytes < this.#usedBytes)
      for (const [name, used] of this.#byName)
        this.#byName.set(name, (used * bytes) / this.#usedBytes);
    this.#usedBytes = bytes;
  }

  get #quotaBytes(): number {
    return Math.max(this.#capacityBytes - this.#usedBytes, QUOTA_BYTES_MIN);
  }
}
