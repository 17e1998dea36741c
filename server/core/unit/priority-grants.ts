import { prioritiesSubBatch } from '../../../ledger/entry-builder.ts';
import { OPEN_ROW_WORDS, OpenRowWord } from '../../../ledger/layout.ts';
import type { Machine } from '../../../ledger/machine/machine.ts';
import { EXCLUSIVE, olderBy, TICKET_NS, ticketAt } from '../../../ledger/state/priorities.ts';
import {
  PRIORITIES_MAX,
  PRIORITY_MS_MAX,
  PRIORITY_MS_MIN,
  PRIORITY_STALLED_MS,
} from '../limits.ts';
import { safeIntegerAt, u64At } from '../words.ts';

const NS_PER_MS = 1_000_000;
const STALLED_NS = BigInt(PRIORITY_STALLED_MS * NS_PER_MS);

interface Grant {
  /**
   * The age (ticket) of the request for which the account is reserved. If the bit EXCLUSIVE is also
   * set, newer requests can't use the account at all.
   */
  readonly priority: number;
  /**
   * Time (ns) at which the account's reservation lapses, unless the waiting request claims it
   * again.
   */
  readonly untilNs: bigint;
}

/**
 * Prevents starvation on contended accounts: the leader reserves each for the request that has
 * waited longest (grants it priority), and repeats the reservations in every log entry
 * (ledger/state/priorities.ts). A new leader starts with none, and learns them again when the
 * requests retry.
 */
export class PriorityGrants {
  /**
   * For each contended account, by its index (handle), the reservation for the oldest request that
   * waits for it.
   */
  readonly #grants = new Map<number, Grant>();
  readonly #stalled = new StalledAccounts();

  clear(): void {
    this.#grants.clear();
    this.#stalled.clear();
  }

  /**
   * Updates the reservations of contended accounts from the last applied entry: drops those whose
   * request got through, and reserves each account that requests had to wait for, for the oldest of
   * them.
   */
  applied({ priorities: { served, claims }, lastTimestamp }: Machine): void {
    for (const account of served) this.#grants.delete(account);
    for (const [account, priority] of claims) {
      const held = this.#grants.get(account)?.priority;
      if (held === undefined ? this.#grants.size >= PRIORITIES_MAX : olderBy(held, priority) > 0)
        continue;
      const now = ticketAt(Number(lastTimestamp & 0xffff_ffffn), Number(lastTimestamp >> 32n));
      const waitedNs = olderBy(priority, now) * TICKET_NS;
      const lastsNs = Math.min(
        Math.max(waitedNs, PRIORITY_MS_MIN * NS_PER_MS),
        PRIORITY_MS_MAX * NS_PER_MS,
      );
      const kept = held !== undefined && olderBy(held, priority) === 0 ? held & EXCLUSIVE : 0;
      this.#grants.set(account, {
        priority: priority | kept,
        untilNs: lastTimestamp + BigInt(lastsNs),
      });
    }
  }

  /**
   * Returns the log command that lists which contended account is reserved for which waiting
   * request, to begin the entry with timestamp `nowNs`. Drops lapsed reservations, and returns null
   * if none is left.
   */
  subBatch(machine: Machine, nowNs: bigint): Uint32Array | null {
    if (this.#grants.size === 0 && this.#stalled.isEmpty) return null;
    this.#stalled.update(machine, nowNs);
    const items: number[] = [];
    for (const [account, { priority, untilNs }] of this.#grants) {
      if (untilNs < nowNs || this.#stalled.has(account)) this.#grants.delete(account);
      else items.push(account, priority);
    }
    return items.length === 0 ? null : prioritiesSubBatch(items);
  }
}

interface Stall {
  readonly handles: Set<number>;
  /**
   * Sequence number of the next cross-unit transfer to check for being in flight too long. There
   * may be very many, so each is checked only once.
   */
  next: number;
}

/**
 * The accounts with a cross-unit transfer that has been in flight for too long, as when the other
 * unit is down. They are not reserved for waiting requests, which would only block others. An
 * account stays in the set until no such transfer to that unit is left.
 */
class StalledAccounts {
  #byFarUnit = new Map<number, Stall>();

  get isEmpty(): boolean {
    return this.#byFarUnit.size === 0;
  }

  has(handle: number): boolean {
    return this.#byFarUnit.values().some(({ handles }) => handles.has(handle));
  }

  clear(): void {
    this.#byFarUnit.clear();
  }

  update(machine: Machine, nowNs: bigint): void {
    const { channels } = machine;
    const { pool } = channels;
    const before = this.#byFarUnit;
    this.#byFarUnit = new Map();
    const oldest = machine.openCrossings(1);
    for (let at = 0; at < oldest.length; at += OPEN_ROW_WORDS) {
      if (!isStalled(oldest, at, nowNs)) continue;
      const farUnit = oldest[at + OpenRowWord.farUnit]!;
      const channel = channels.find(farUnit)!;
      const stall = before.get(farUnit) ?? { handles: new Set<number>(), next: 0 };
      this.#byFarUnit.set(farUnit, stall);
      stall.next = Math.max(stall.next, safeIntegerAt(oldest, at + OpenRowWord.sequence));
      for (; stall.next <= channel.lastSequence; stall.next += 1) {
        const slot = channels.findOpen(channel, stall.next);
        if (slot < 0) continue;
        if (!isStalled(pool.pageOf(slot), pool.offsetOf(slot), nowNs)) break;
        stall.handles.add(pool.accountOf(slot, true)).add(pool.accountOf(slot, false));
      }
    }
  }
}

function isStalled(rows: Uint32Array, at: number, nowNs: bigint): boolean {
  return nowNs - u64At(rows, at + OpenRowWord.openedAt) > STALLED_NS;
}
