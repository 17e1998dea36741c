import { RECORD_WORDS, TransferFlag, TransferWord } from '../../../ledger/layout.ts';
import { equal, isZero } from '../../../ledger/u128.ts';
import { RequestKind } from '../peers/messages.ts';
import { LOCATED_ARCHIVED, LOCATED_FAILED } from '../reads/look-ups.ts';
import { concat } from '../words.ts';
import type { RequestHandle } from './api.ts';
import type { GatewayContext } from './context.ts';
import { findSides, homesOf, type Side } from './lookups.ts';

const UNIT = 0xffff;

/** What the units know about one post or void. */
export interface Home {
  readonly unit: number;
  /** The event's own id is burnt in these units. */
  readonly failedIdsIn: readonly number[];
  readonly isPendingKnown: boolean;
  /** If different transfers have the pending id, these are the holds among them that the event may mean. */
  readonly holds: readonly Side[];
}

/**
 * Finds the home units of posts and voids that don't name their debit account. The home is the unit
 * that knows the event's own id, or else the one that knows its pending transfer. All units must
 * answer, because any of them may be the one that knows.
 */
export function findHomes(
  context: GatewayContext,
  records: Uint32Array,
  events: readonly number[],
  done: (homes: readonly Home[]) => void,
): RequestHandle[] {
  const own = new Located(events.length);
  const pending = new Located(events.length);
  const units = context.units();
  let waiting = 2 * units.length;
  let lookUp: RequestHandle | undefined;
  const idsAt = (word: number): Uint32Array =>
    concat(events.map((event) => records.subarray(event * RECORD_WORDS + word).subarray(0, 4)));
  const homeOf = (i: number, sides: readonly Side[] = []): Home => {
    const holds = holdsAmong(homesOf(sides), records, events[i]! * RECORD_WORDS, own.unitOf(i));
    // If no unit knows either id, every unit gives the same answer. Older rules burn the event's id
    // only in the unit that is asked, so it must always be the same.
    const unit = own.unitOf(i) || holds[0]?.unit || pending.unitOf(i) || units[0]!;
    return { unit, failedIdsIn: own.failedIdsIn(i), isPendingKnown: pending.isKnown(i), holds };
  };
  const ask = (unit: number, word: number, located: Located): RequestHandle =>
    context.router.request(unit, RequestKind.locateTransfers, idsAt(word), (_outcome, answer) => {
      located.add(answer);
      waiting -= 1;
      if (waiting > 0) return;
      if (!pending.isDisputed) return done(events.map((_, i) => homeOf(i)));
      lookUp = findSides(context, idsAt(TransferWord.pendingId), events.length, (all) =>
        done(all.map((sides, i) => homeOf(i, sides))),
      );
    });
  const asked = units.flatMap((unit) => [
    ask(unit, TransferWord.id, own),
    ask(unit, TransferWord.pendingId, pending),
  ]);
  return [...asked, { cancel: () => lookUp?.cancel() }];
}

/**
 * A hold that has ended counts too, or a second post of it would charge the other one's payer. An
 * event that `ownUnit` knows already is a repeat, and means the hold there.
 */
function holdsAmong(
  homes: readonly Side[],
  records: Uint32Array,
  at: number,
  ownUnit: number,
): Side[] {
  const fits = (row: Uint32Array, word: number): boolean =>
    isZero(records, at + word) || equal(records, at + word, row, word);
  const holds = homes.filter(
    ({ row }) =>
      (row[TransferWord.codeAndFlags]! & (TransferFlag.pending << 16)) !== 0 &&
      fits(row, TransferWord.debitAccountId) &&
      fits(row, TransferWord.creditAccountId),
  );
  const repeated = holds.filter(({ unit }) => unit === ownUnit);
  return repeated.length > 0 ? repeated : holds;
}

/** Collects what the units have said about some ids. */
class Located {
  readonly #words: Uint32Array;
  readonly #burntIn = new Map<number, number[]>();
  /** Units have named different homes for some id: it is reused, or its transfer is under way. */
  isDisputed = false;

  constructor(count: number) {
    this.#words = new Uint32Array(count);
  }

  /** An existing transfer counts more than an archived one, and that more than a burnt id. */
  add(answer: Uint32Array): void {
    for (const [i, word] of answer.entries()) {
      const known = this.#words[i]!;
      if ((word & LOCATED_FAILED) !== 0)
        this.#burntIn.set(i, [...this.failedIdsIn(i), word & UNIT]);
      this.isDisputed ||= this.isKnown(i) && word !== 0 && word < LOCATED_FAILED && word !== known;
      const isBetter = word < LOCATED_FAILED || (known & LOCATED_FAILED && word & LOCATED_ARCHIVED);
      if (known === 0 || (word !== 0 && isBetter)) this.#words[i] = word;
    }
  }

  unitOf(i: number): number {
    return this.#words[i]! & UNIT;
  }

  /** True if there is such a transfer, or one is on its way. */
  isKnown(i: number): boolean {
    const word = this.#words[i]!;
    return word !== 0 && word < LOCATED_FAILED;
  }

  failedIdsIn(i: number): readonly number[] {
    return this.#burntIn.get(i) ?? [];
  }
}
