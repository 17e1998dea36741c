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
   * Identifies the waiting request that may go first on the contended account, by its 16-bit
   * arrival time. If the bit EXCLUSIVE is also set, newer requests can't use the account at all.
   */
  readonly priority: number;
  /**
   * Time (ns) at which a waiting request loses its right to go first on a contended account. Each
   * retry that has to wait again extends it.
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
   * Updates which request may go first on each contended account, after an entry was applied. An
   * account whose request got through is released. An account on which requests had to wait is
   * reserved for the oldest of them.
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
   * Returns the log command that tells the state machine which waiting request may go first on each
   * contended account. It belongs at the start of the next entry, whose timestamp is `nowNs`.
   * Expired reservations are dropped, and the result is null if none is left.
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
   * Where the scan for stalled cross-unit transfers (in flight for too long) resumes: the sequence
   * number of the next one to check. There may be very many, so the scan doesn't start over.
   */
  next: number;
}

/**
 * Tracks the accounts with a cross-unit transfer that has been in flight for too long, as when the
 * other unit is down. The leader normally reserves a contended account for the oldest waiting
 * request, but not these, because that would only block other requests. An account stays in the set
 * until no stalled transfer to that other unit is left.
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
