import { RECORD_WORDS, TransferWord } from '../../../ledger/layout.ts';
import { RequestKind } from '../peers/messages.ts';
import type { SentRequest } from '../peers/router.ts';
import { LOCATED_ARCHIVED, LOCATED_BURNT } from '../reads/look-ups.ts';
import type { GatewayContext } from './context.ts';

const UNIT = 0xffff;

/**
 * Finds the home units of posts and voids that don't name their debit account. The home is the unit
 * that knows the event's own id, or else the one that knows its pending transfer. All units must
 * answer, because any of them may be the one that knows. `done` gets a unit for each event, the
 * units in which its own id is burnt, and whether any unit knows the pending transfer.
 */
export function findHomes(
  context: GatewayContext,
  records: Uint32Array,
  events: readonly number[],
  done: (
    units: readonly number[],
    burntIn: (i: number) => readonly number[],
    isPendingKnown: (i: number) => boolean,
  ) => void,
): SentRequest[] {
  const own = new Located(events.length);
  const pending = new Located(events.length);
  const units = context.units();
  let waiting = 2 * units.length;
  const ask = (unit: number, word: number, located: Located): SentRequest => {
    const ids = new Uint32Array(events.length * 4);
    for (const [i, event] of events.entries()) {
      const at = event * RECORD_WORDS + word;
      ids.set(records.subarray(at, at + 4), i * 4);
    }
    return context.router.request(unit, RequestKind.locateTransfers, ids, (_outcome, answer) => {
      located.add(answer);
      waiting -= 1;
      if (waiting > 0) return;
      // If no unit knows either id, every unit gives the same answer. Older rules burn the event's id
      // only in the unit that is asked, so it must always be the same.
      const homes = events.map((_, i) => own.unitOf(i) || pending.unitOf(i) || units[0]!);
      done(
        homes,
        (i) => own.burntIn(i),
        (i) => pending.isKnown(i),
      );
    });
  };
  return units.flatMap((unit) => [
    ask(unit, TransferWord.id, own),
    ask(unit, TransferWord.pendingId, pending),
  ]);
}

/** Collects what the units have said about some ids. */
class Located {
  readonly #words: Uint32Array;
  readonly #burntIn = new Map<number, number[]>();

  constructor(count: number) {
    this.#words = new Uint32Array(count);
  }

  /** An existing transfer counts more than an archived one, and that more than a burnt id. */
  add(answer: Uint32Array): void {
    for (const [i, word] of answer.entries()) {
      const known = this.#words[i]!;
      if ((word & LOCATED_BURNT) !== 0) this.#burntIn.set(i, [...this.burntIn(i), word & UNIT]);
      const isBetter = word < LOCATED_BURNT || (known & LOCATED_BURNT && word & LOCATED_ARCHIVED);
      if (known === 0 || (word !== 0 && isBetter)) this.#words[i] = word;
    }
  }

  unitOf(i: number): number {
    return this.#words[i]! & UNIT;
  }

  /** True if there is such a transfer, or one is on its way. */
  isKnown(i: number): boolean {
    const word = this.#words[i]!;
    return word !== 0 && word < LOCATED_BURNT;
  }

  burntIn(i: number): readonly number[] {
    return this.#burntIn.get(i) ?? [];
  }
}
