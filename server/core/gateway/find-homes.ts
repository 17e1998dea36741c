import { isPending } from '../../../ledger/fields.ts';
import { RECORD_WORDS, TransferWord } from '../../../ledger/layout.ts';
import { equal, isZero } from '../../../ledger/u128.ts';
import { RequestKind } from '../peers/messages.ts';
import { LOCATED_ARCHIVED, LOCATED_FAILED } from '../reads/look-ups.ts';
import { concat } from '../words.ts';
import type { RequestHandle } from './api.ts';
import type { GatewayContext } from './context.ts';
import { findSides, homesOf, type UnitRow } from './lookups.ts';

const UNIT = 0xffff;

/** Where to send a post or void that omits its accounts, and what the units know of its ids. */
export interface ResolutionTarget {
  readonly unit: number;
  /**
   * The units that remember the post's or void's own id as failed (a tombstone), so that it can
   * never succeed.
   */
  readonly failedIdsIn: readonly number[];
  /** Whether the event's pending transfer exists or is in progress. */
  readonly isPendingKnown: boolean;
  /**
   * The pending transfers that the event may refer to, if different transfers share its pending id.
   * Otherwise empty.
   */
  readonly matches: readonly UnitRow[];
}

/**
 * Routes posts and voids that omit their debit account, by asking all units about their ids. Each
 * goes to the unit that already knows its own id, as after a retry, or else to the unit that has
 * its pending transfer. All units must answer, because any of them may be that unit.
 */
export function findHomes(
  context: GatewayContext,
  records: Uint32Array,
  events: readonly number[],
  done: (homes: readonly ResolutionTarget[]) => void,
): RequestHandle[] {
  const own = new IdLocations(events.length);
  const pending = new IdLocations(events.length);
  const units = context.units();
  let waiting = 2 * units.length;
  let lookUp: RequestHandle | undefined;
  const idsAt = (word: number): Uint32Array =>
    concat(events.map((event) => records.subarray(event * RECORD_WORDS + word).subarray(0, 4)));
  const homeOf = (i: number, sides: readonly UnitRow[] = []): ResolutionTarget => {
    const matches = matchesAmong(homesOf(sides), records, events[i]! * RECORD_WORDS, own.unitOf(i));
    // If no unit knows either id, any unit gives the same result. But older rules record the failed
    // id only in the unit that is asked, so it must always be the same unit.
    const unit = own.unitOf(i) || matches[0]?.unit || pending.unitOf(i) || units[0]!;
    return { unit, failedIdsIn: own.failedIdsIn(i), isPendingKnown: pending.isKnown(i), matches };
  };
  const ask = (unit: number, word: number, located: IdLocations): RequestHandle =>
    context.router.request(unit, RequestKind.locateTransfers, idsAt(word), (_outcome, reply) => {
      located.add(reply);
      waiting -= 1;
      if (waiting > 0) return;
      if (!pending.isDisputed) return done(events.map((_, i) => homeOf(i)));
      lookUp = findSides(context, idsAt(TransferWord.pendingId), events.length, (all) =>
        done(all.map((sides, i) => homeOf(i, sides))),
      );
    });
  const sent = units.flatMap((unit) => [
    ask(unit, TransferWord.id, own),
    ask(unit, TransferWord.pendingId, pending),
  ]);
  return [...sent, { cancel: () => lookUp?.cancel() }];
}

/**
 * Returns the pending transfers that the post or void at word `at` may refer to. Different units
 * can each store a transfer with its pending id (`homes`), so this keeps those that match the
 * accounts that it gives. Those already posted or voided count too, or a second post would charge
 * another transfer's payer. If the post or void is a retry, `ownUnit` is the unit that already has
 * it, and a match there wins.
 */
function matchesAmong(
  homes: readonly UnitRow[],
  records: Uint32Array,
  at: number,
  ownUnit: number,
): UnitRow[] {
  const fits = (row: Uint32Array, word: number): boolean =>
    isZero(records, at + word) || equal(records, at + word, row, word);
  const matches = homes.filter(
    ({ row }) =>
      isPending(row) &&
      fits(row, TransferWord.debitAccountId) &&
      fits(row, TransferWord.creditAccountId),
  );
  const repeated = matches.filter(({ unit }) => unit === ownUnit);
  return repeated.length > 0 ? repeated : matches;
}

/** Merges the units' responses about where some transfer ids are stored. */
class IdLocations {
  readonly #words: Uint32Array;
  readonly #failedIn = new Map<number, number[]>();
  /**
   * Whether the responses disagree on which unit started the transfer with some id. Either
   * different transfers share the id, or the transfer is still in flight. The stored transfers must
   * then be read to find out.
   */
  isDisputed = false;

  constructor(count: number) {
    this.#words = new Uint32Array(count);
  }

  /**
   * Merges one unit's response. An existing transfer takes precedence over an archived one, and an
   * archived one over a failed id.
   */
  add(reply: Uint32Array): void {
    for (const [i, word] of reply.entries()) {
      const known = this.#words[i]!;
      if ((word & LOCATED_FAILED) !== 0)
        this.#failedIn.set(i, [...this.failedIdsIn(i), word & UNIT]);
      this.isDisputed ||= this.isKnown(i) && word !== 0 && word < LOCATED_FAILED && word !== known;
      const isBetter = word < LOCATED_FAILED || (known & LOCATED_FAILED && word & LOCATED_ARCHIVED);
      if (known === 0 || (word !== 0 && isBetter)) this.#words[i] = word;
    }
  }

  unitOf(i: number): number {
    return this.#words[i]! & UNIT;
  }

  /** Whether a transfer with the id at index `i` exists or is in progress. */
  isKnown(i: number): boolean {
    const word = this.#words[i]!;
    return word !== 0 && word < LOCATED_FAILED;
  }

  failedIdsIn(i: number): readonly number[] {
    return this.#failedIn.get(i) ?? [];
  }
}
