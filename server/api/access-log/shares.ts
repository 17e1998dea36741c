import { CALLS_BYTES_MAX, SHARE_BYTES_MIN, STAFF_RESERVE_BYTES } from './limits.ts';

/**
 * Shares the chain of calls among names. A name may have written as much as is still free, which is
 * half of what the others leave. Names are counted from the start of the server.
 */
export class LogShares {
  readonly #byName = new Map<string, number>();
  #usedBytes = 0;

  /** Says how full the chain is, or the fullest share of it. At 1 some caller is refused. */
  get usedRatio(): number {
    const most = this.#byName.values().reduce((a, b) => Math.max(a, b), 0);
    return Math.max(this.#usedBytes / CALLS_BYTES_MAX, Math.min(1, most / this.#shareBytes));
  }

  /** Says why the name may begin no further call, or gives null. */
  refusalOf(name: string, isStaff: boolean): string | null {
    if (this.#usedBytes >= CALLS_BYTES_MAX) return 'it is full';
    const own = this.#byName.get(name) ?? 0;
    if (own >= this.#shareBytes) return `${name} has used its share of it`;
    // A runner writes a few lines a day, and must close its days whatever others have written.
    const reserve = own < SHARE_BYTES_MIN ? STAFF_RESERVE_BYTES / 2 : STAFF_RESERVE_BYTES;
    const isReserved = !isStaff && CALLS_BYTES_MAX - this.#usedBytes <= reserve;
    return isReserved ? 'the rest of it is reserved for administration' : null;
  }

  add(name: string, bytes: number): void {
    this.#byName.set(name, (this.#byName.get(name) ?? 0) + bytes);
    this.#usedBytes += bytes;
  }

  /** Takes the size of the files. What was archived is taken off all names in proportion. */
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
