/**
 * An event that waits for an account's open crossings would wait for ever if new ones kept coming.
 * So the unit's leader gives the account to the request that has waited longest, and newer requests
 * open no crossing on it meanwhile. The leader writes its turns into each entry
 * (server/core/unit/priority-grants.ts), and they end with the entry: the machine keeps none.
 *
 * A request's age is its ticket: 16 bits of the time, in steps of 17 ms, at which a unit first saw
 * it. Clocks that differ only change who goes first.
 */

import type { AccountHandle } from '../handle.ts';
import { invariant } from '../invariant.ts';
import type { AccountStore } from './account-store.ts';
import { type Earmarks, EarmarkWord } from './earmarks.ts';
import type { EventTime } from './event-time.ts';

/** One step of a ticket is so many ns. */
export const TICKET_NS = 1 << 24;
/** A turn is a ticket. With this bit newer requests may not touch the account at all. */
export const EXCLUSIVE = 1 << 16;

/** No ticket is 0. */
export function ticketAt(timestampLo: number, timestampHi: number): number {
  return ((timestampHi << 8) | (timestampLo >>> 24)) & 0xffff || 1;
}

/** Returns the ticket of the event in hand. */
export function ticketOf({ ticket, time }: { ticket: number; time: EventTime }): number {
  return ticket || ticketAt(time.lo, time.hi);
}

/** Tells by how many steps the first ticket or turn is older. Tickets wrap round in 18 minutes. */
export function olderBy(first: number, second: number): number {
  return ((second - first) << 16) >> 16;
}

/** Tells what happened in the last entry. It decides no result. */
export interface PriorityNews {
  /** The holders of the turns on these accounts have got through. */
  readonly served: ReadonlySet<number>;
  /** On these accounts the oldest request that had to wait asks for this turn. */
  readonly claims: ReadonlyMap<number, number>;
}

export class AccountPriorities implements PriorityNews {
  readonly served = new Set<number>();
  readonly claims = new Map<number, number>();
  readonly #given: AccountHandle[] = [];

  beginEntry(): void {
    if (this.served.size > 0) this.served.clear();
    if (this.claims.size > 0) this.claims.clear();
  }

  give(accounts: AccountStore, earmarks: Earmarks, handle: AccountHandle, priority: number): void {
    invariant(handle < accounts.count && priority !== 0, 'a turn has no account or no ticket');
    invariant(earmarks.count(handle, EarmarkWord.priority) === 0, 'an account has two turns');
    const place = earmarks.take(handle);
    earmarks.words[place + EarmarkWord.priority] = priority;
    this.#given.push(handle);
  }

  claim(handle: AccountHandle, priority: number): void {
    const known = this.claims.get(handle);
    if (known === undefined || olderBy(priority, known) > 0) this.claims.set(handle, priority);
  }

  endEntry(earmarks: Earmarks): void {
    for (let handle = this.#given.pop(); handle !== undefined; handle = this.#given.pop()) {
      earmarks.words[earmarks.take(handle) + EarmarkWord.priority] = 0;
      earmarks.release(handle);
    }
  }
}
