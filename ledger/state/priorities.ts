/**
 * Account priorities, which prevent starvation. A transfer that waits for an account's in-flight
 * cross-unit transfers would wait for ever if new ones kept coming. So the leader reserves the
 * account for the request that has waited longest, and newer requests start no cross-unit transfer
 * on it meanwhile. The leader writes these reservations into each log entry
 * (server/core/unit/priority-grants.ts), and they end with that entry.
 *
 * A request's age is its ticket: 16 bits of the time at which a unit first saw it, in steps of 17
 * ms. Clock skew only changes who goes first.
 */

import type { AccountHandle } from '../handle.ts';
import { invariant } from '../invariant.ts';
import type { AccountStore } from './account-store.ts';
import { type Earmarks, EarmarkWord } from './earmarks.ts';
import type { EventTime } from './event-time.ts';

/**
 * Resolution in ns (about 17 ms) of a request's 16-bit arrival time (ticket), by which the oldest
 * waiting request gets a contended account.
 */
export const TICKET_NS = 1 << 24;
/**
 * To prevent starvation, a contended account can be reserved for the oldest waiting request.
 * Normally that only stops newer requests from starting cross-unit transfers on it. With this bit
 * in the reservation, it stops all their transfers on it.
 */
export const EXCLUSIVE = 1 << 16;

/**
 * Converts a timestamp (ns) to a request's arrival time (ticket), which orders requests on
 * contended accounts: 16 bits in steps of 17 ms, wrapping, and never 0.
 */
export function ticketAt(timestampLo: number, timestampHi: number): number {
  return ((timestampHi << 8) | (timestampLo >>> 24)) & 0xffff || 1;
}

/**
 * Returns the 16-bit arrival time (ticket) of the request being applied, by which older requests go
 * first on contended accounts. A new request gets the current time.
 */
export function ticketOf({ ticket, time }: { ticket: number; time: EventTime }): number {
  return ticket || ticketAt(time.lo, time.hi);
}

/**
 * Compares two requests' 16-bit arrival times: returns by how many 17 ms steps `first` is older
 * than `second`, negative if it is newer. They wrap around every 18 minutes.
 */
export function olderBy(first: number, second: number): number {
  return ((second - first) << 16) >> 16;
}

/**
 * What the last log entry revealed about contended accounts. The leader uses it to reserve them for
 * the oldest waiting requests in later entries. No result depends on it directly.
 */
export interface PriorityChanges {
  /**
   * The contended accounts that were reserved for a waiting request, and on which that request has
   * now been able to proceed. The leader can end those reservations.
   */
  readonly served: ReadonlySet<number>;
  /**
   * For each account on which a request had to wait, the 16-bit arrival time of the oldest such
   * request, for which the leader should reserve it. It may have the bit EXCLUSIVE.
   */
  readonly claims: ReadonlyMap<number, number>;
}

/**
 * Prevents starvation on contended accounts: applies the leader's reservations of accounts for the
 * oldest waiting requests, which last one log entry, and collects which requests had to wait.
 */
export class AccountPriorities implements PriorityChanges {
  readonly served = new Set<number>();
  readonly claims = new Map<number, number>();
  readonly #granted: AccountHandle[] = [];

  beginEntry(): void {
    if (this.served.size > 0) this.served.clear();
    if (this.claims.size > 0) this.claims.clear();
  }

  grant(accounts: AccountStore, earmarks: Earmarks, handle: AccountHandle, priority: number): void {
    invariant(handle < accounts.count && priority !== 0, 'a priority has no account or no ticket');
    invariant(earmarks.count(handle, EarmarkWord.priority) === 0, 'an account has two priorities');
    const slot = earmarks.take(handle);
    earmarks.words[slot + EarmarkWord.priority] = priority;
    this.#granted.push(handle);
  }

  claim(handle: AccountHandle, priority: number): void {
    const oldest = this.claims.get(handle);
    if (oldest === undefined || olderBy(priority, oldest) > 0) this.claims.set(handle, priority);
  }

  endEntry(earmarks: Earmarks): void {
    for (let handle = this.#granted.pop(); handle !== undefined; handle = this.#granted.pop()) {
      earmarks.words[earmarks.take(handle) + EarmarkWord.priority] = 0;
      earmarks.release(handle);
    }
  }
}
