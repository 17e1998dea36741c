import type { Random } from '../world/random.ts';
import { NO_ROW, RequestKind, type RequestTable } from './requests.ts';

/** Maximum number of pending transfers in each list. Further ones are left to expire. */
const ROWS_MAX = 1_024;
const RECENT_ROWS = 8;
/**
 * Fraction of pending transfers that are resolved only just before they expire, so that the expiry
 * races with the cross-unit chain that resolves them.
 */
const SET_ASIDE = 0.3;
const LAST_MOMENT_MS = 12;

/** The booked pending transfers for which no post or void has been drawn yet, by request index. */
export class PendingPool {
  readonly #requests: RequestTable;
  readonly #random: Random;
  readonly #endsLate: boolean;
  readonly #waiting: number[] = [];
  readonly #setAside: number[] = [];

  /**
   * With `endsLate`, some pending transfers are set aside for takeExpiring(), which the caller must
   * then poll.
   */
  constructor(requests: RequestTable, random: Random, endsLate: boolean) {
    this.#requests = requests;
    this.#random = random;
    this.#endsLate = endsLate;
  }

  get count(): number {
    return this.#waiting.length;
  }

  /**
   * Call it when a request has succeeded. Adds it to the pool if it is a new, unresolved pending
   * transfer.
   */
  booked(row: number): void {
    const { again, count, kind, of } = this.#requests;
    // A post or void may have been sent before the pending transfer was acknowledged.
    const isEnded = row + 1 < count && of[row + 1] === row;
    if (kind[row] !== RequestKind.pending || isEnded || again[row] !== NO_ROW) return;
    const isSetAside = this.#endsLate && this.#random.chance(SET_ASIDE);
    const rows = isSetAside ? this.#setAside : this.#waiting;
    if (rows.length < ROWS_MAX) rows.push(row);
  }

  takeAny(): number {
    return this.#take(this.#random.below(this.count));
  }

  takeRecent(): number {
    return this.#take(this.#random.below(Math.min(RECENT_ROWS, this.count)));
  }

  /**
   * Removes and returns the request index of a set-aside pending transfer that is about to expire,
   * or null if there is none.
   */
  takeExpiring(nowMs: number): number | null {
    const { dueMs, timeout } = this.#requests;
    const leftMs = (row: number) => dueMs[row]! + timeout[row]! * 1_000 - nowMs;
    const at = this.#setAside.findIndex((row) => leftMs(row) < LAST_MOMENT_MS);
    return at < 0 ? null : this.#setAside.splice(at, 1)[0]!;
  }

  /**
   * Removes and returns the request index that is `age` positions from the end of the list. 0 is
   * the last one.
   */
  #take(age: number): number {
    const rows = this.#waiting;
    const at = rows.length - 1 - age;
    const row = rows[at]!;
    rows[at] = rows.at(-1)!;
    rows.pop();
    return row;
  }
}
