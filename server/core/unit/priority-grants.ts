import { prioritiesSubBatch } from '../../../ledger/entry-builder.ts';
import { OPEN_ROW_WORDS, OpenRowWord } from '../../../ledger/layout.ts';
import type { Machine } from '../../../ledger/machine/machine.ts';
import { EXCLUSIVE, olderBy, TICKET_NS, ticketAt } from '../../../ledger/state/priorities.ts';
import { TURN_MS_MAX, TURN_MS_MIN, TURNS_MAX, TURNS_STALLED_MS } from '../limits.ts';
import { safeIntegerAt, u64At } from '../words.ts';

const NS_PER_MS = 1_000_000;
const STALLED_NS = BigInt(TURNS_STALLED_MS * NS_PER_MS);

interface Given {
  /** The request's ticket (its age), possibly with the bit EXCLUSIVE. */
  readonly turn: number;
  /** Time (ns) at which the priority lapses, unless its request claims it again. */
  readonly untilNs: bigint;
}

/**
 * Prevents starvation on contended accounts: the leader remembers which request has waited longest
 * for each account, and grants it priority in every log entry (ledger/state/priorities.ts). A new
 * leader starts with no grants, and learns them again when the requests retry.
 */
export class PriorityGrants {
  /** The priorities in force, by account handle. */
  readonly #given = new Map<number, Given>();
  readonly #stalled = new StalledAccounts();

  clear(): void {
    this.#given.clear();
    this.#stalled.clear();
  }

  /**
   * Updates the grants from the last applied entry: drops those whose request got through, and
   * gives each claimed account to its oldest claimant.
   */
  applied({ priorities: { served, claims }, lastTimestamp }: Machine): void {
    for (const account of served) this.#given.delete(account);
    for (const [account, turn] of claims) {
      const held = this.#given.get(account)?.turn;
      if (held === undefined ? this.#given.size >= TURNS_MAX : olderBy(held, turn) > 0) continue;
      const now = ticketAt(Number(lastTimestamp & 0xffff_ffffn), Number(lastTimestamp >> 32n));
      const waitedNs = olderBy(turn, now) * TICKET_NS;
      const lastsNs = Math.min(
        Math.max(waitedNs, TURN_MS_MIN * NS_PER_MS),
        TURN_MS_MAX * NS_PER_MS,
      );
      const kept = held !== undefined && olderBy(held, turn) === 0 ? held & EXCLUSIVE : 0;
      this.#given.set(account, { turn: turn | kept, untilNs: lastTimestamp + BigInt(lastsNs) });
    }
  }

  /**
   * Returns the sub-batch of account priorities that begins the entry with timestamp `nowNs`, or
   * null if none is in force. Drops lapsed grants.
   */
  subBatch(machine: Machine, nowNs: bigint): Uint32Array | null {
    if (this.#given.size === 0 && this.#stalled.isEmpty) return null;
    this.#stalled.update(machine, nowNs);
    const items: number[] = [];
    for (const [account, { turn, untilNs }] of this.#given) {
      if (untilNs < nowNs || this.#stalled.has(account)) this.#given.delete(account);
      else items.push(account, turn);
    }
    return items.length === 0 ? null : prioritiesSubBatch(items);
  }
}

interface Stall {
  readonly handles: Set<number>;
  /**
   * Sequence number of the next cross-unit transfer to examine. There may be very many, so each is
   * examined only once.
   */
  next: number;
}

/**
 * The accounts with a cross-unit transfer that has been open for too long, on which no priority is
 * granted. An account stays in the set until the other unit has no such transfer left.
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
        const place = channels.findOpen(channel, stall.next);
        if (place < 0) continue;
        if (!isStalled(pool.pageOf(place), pool.offsetOf(place), nowNs)) break;
        stall.handles.add(pool.accountOf(place, true)).add(pool.accountOf(place, false));
      }
    }
  }
}

function isStalled(rows: Uint32Array, at: number, nowNs: bigint): boolean {
  return nowNs - u64At(rows, at + OpenRowWord.openedAt) > STALLED_NS;
}
