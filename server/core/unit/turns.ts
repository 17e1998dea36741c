import { turnsSubBatch } from '../../../ledger/entry-builder.ts';
import type { Machine } from '../../../ledger/machine/machine.ts';
import { EXCLUSIVE, olderBy, TICKET_NS, ticketAt } from '../../../ledger/state/turns.ts';
import { TURN_MS_MAX, TURN_MS_MIN, TURNS_MAX, TURNS_STALLED_MS } from '../limits.ts';
import { openSummary } from './open-crossings.ts';

const NS_PER_MS = 1_000_000;

interface Given {
  readonly turn: number;
  /** The turn lapses at this time (ns), unless its request asks again. */
  readonly untilNs: bigint;
}

/**
 * The leader's part in turns (ledger/state/turns.ts): it remembers who has had to wait for which
 * account, and says so in each entry. A new leader begins with none, and hears of them again when the
 * requests are repeated.
 */
export class GivenTurns {
  /** Turns by account handle. */
  readonly #given = new Map<number, Given>();

  clear(): void {
    this.#given.clear();
  }

  /** Call this after each entry. */
  applied({ turns: { served, claims }, lastTimestamp }: Machine): void {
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

  /** Returns what the entry of that timestamp begins with; null: nobody has a turn. */
  subBatch(machine: Machine, nowNs: bigint): Uint32Array | null {
    if (this.#given.size === 0) return null;
    if (openSummary(machine, nowNs).ageNs > TURNS_STALLED_MS * NS_PER_MS) this.clear();
    const items: number[] = [];
    for (const [account, { turn, untilNs }] of this.#given) {
      if (untilNs < nowNs) this.#given.delete(account);
      else items.push(account, turn);
    }
    return items.length === 0 ? null : turnsSubBatch(items);
  }
}
