// The wait that keeps `exists`, and the other results that cite a stored transfer, from coming
// before reads show that transfer. unit/early-answers.ts explains when they could.

import { citedIdWordOf, NOT_CITED } from '../../../ledger/cited-transfer.ts';
import { ResultFlag, ResultWord } from '../../../ledger/layout.ts';
import type { EvenkeelError } from '../error.ts';
import { RequestKind } from '../peers/messages.ts';
import type { RouterDone } from '../peers/router.ts';
import { scatterGather } from '../peers/scatter-gather.ts';
import { concat } from '../words.ts';
import { handleOfAll, type RequestHandle } from './api.ts';
import type { ReadContext } from './context.ts';
import { findSides, homesOf, isResolvedOnOneSide } from './lookups.ts';
import { WaitingRead } from './waiting-read.ts';

/**
 * Whether the transfer's result at word `at` may cite a transfer that some unit has yet to book.
 * Either the unit's leader has flagged it, or it comes from a further unit, whose flags are not
 * passed back.
 */
export function mayBeEarly(results: Uint32Array, at: number): boolean {
  if (citedIdWordOf(results[at + ResultWord.status]!) === NOT_CITED) return false;
  const isFlagged = (results[at + ResultWord.flags]! & ResultFlag.early) !== 0;
  return isFlagged || results[at + ResultWord.unit] !== 0;
}

/**
 * Waits until the booked transfers with these ids, and their whole chains, are applied in all their
 * units. Every unit on a chain's route locks all of its ids until it has booked its part, so it is
 * enough that no unit has an id locked. All units are asked, because only the chain's first unit
 * knows the route. Fails with `unavailable` after READ_WAIT_MS_MAX.
 */
export function awaitBookedEverywhere(
  context: ReadContext,
  citedIds: readonly Uint32Array[],
  done: (error: EvenkeelError | null) => void,
): RequestHandle {
  const waitsFor = (): string => 'all units to confirm a transfer that one unit has booked before';
  const wait = new WaitingRead(context, waitsFor, done);
  const poll = (ids: readonly Uint32Array[]): void =>
    findUnfinished(context, ids, wait, (unfinished) => {
      wait.endAttempt();
      if (unfinished.length > 0) return wait.afterPause(() => poll(unfinished));
      wait.cancel();
      done(null);
    });
  poll(citedIds);
  return wait;
}

/**
 * Passes to `done` the ids of the transfers that some unit still has in flight, or that only one of
 * their units shows as posted or voided. A unit has an id in flight if it names itself as the
 * transfer's owner, but has no row with the debit side.
 */
function findUnfinished(
  context: ReadContext,
  ids: readonly Uint32Array[],
  wait: WaitingRead,
  done: (unfinished: readonly Uint32Array[]) => void,
): void {
  const [units, words] = [context.units(), concat(ids)];
  const locate = (unit: number, answered: RouterDone): RequestHandle =>
    context.router.request(unit, RequestKind.locateTransfers, words, answered);
  const located = scatterGather(units, locate, (owners) => {
    const found = findSides(context, words, ids.length, (sides) => {
      const isInFlight = (i: number): boolean =>
        units.some(
          (unit, u) => owners[u]![i] === unit && !homesOf(sides[i]!).some((s) => s.unit === unit),
        );
      done(ids.filter((_, i) => isInFlight(i) || isResolvedOnOneSide(sides[i]!)));
    });
    wait.keep(found);
  });
  wait.keep(handleOfAll(located));
}
