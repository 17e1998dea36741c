/**
 * Account priorities, which prevent starvation. An event that waits for an account's open
 * cross-unit transfers would wait for ever if new ones kept coming. So the leader gives the account
 * to the request that has waited longest, and newer requests open no cross-unit transfer on it
 * meanwhile. The leader writes the priorities into each entry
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
 * Resolution in ns (about 17 ms) of a priority ticket, the 16-bit time that orders waiting
 * requests.
 */
export const TICKET_NS = 1 << 24;
/**
 * A bit added to the ticket in an account priority: newer requests may not touch the account at
 * all, even within the unit.
 */
export const EXCLUSIVE = 1 << 16;

/**
 * Returns the priority ticket for a timestamp: a wrapping 16-bit time in steps of 17 ms, never 0.
 */
export function ticketAt(timestampLo: number, timestampHi: number): number {
  return ((timestampHi << 8) | (timestampLo >>> 24)) & 0xffff || 1;
}

/**
 * Returns the priority ticket (age) of the current event's request: the one it came with, or one
 * for the current time.
 */
export function ticketOf({ ticket, time }: { ticket: number; time: EventTime }): number {
  return ticket || ticketAt(time.lo, time.hi);
}

/**
 * Returns by how many 17 ms steps the priority ticket `first` is older than `second`, negative if
 * it is newer. Tickets wrap around every 18 minutes.
 */
export function olderBy(first: number, second: number): number {
  return ((second - first) << 16) >> 16;
}

/**
 * What the last entry revealed about contended accounts, from which the leader grants priorities.
 * No result depends on it directly.
 */
export interface PriorityChanges {
  /** The accounts on which the request with priority no longer had to wait. */
  readonly served: ReadonlySet<number>;
  /**
   * For each account on which a request had to wait, the priority (ticket) that the oldest such
   * request asks for.
   */
  readonly claims: ReadonlyMap<number, number>;
}

/**
 * Applies the account priorities that the leader grants for one entry, and collects the claims of
 * the requests that had to wait.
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
    invariant(handle < accounts.count && priority !== 0, 'a turn has no account or no ticket');
    invariant(earmarks.count(handle, EarmarkWord.priority) === 0, 'an account has two turns');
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
