// The wait that keeps `exists`, and the other results that cite a stored transfer, from coming
// before reads show that transfer. unit/premature-results.ts explains when they could.

import { citedIdWordOf, NOT_CITED } from '../../../ledger/cited-transfer.ts';
import { ResultFlag, ResultWord, TransferWord } from '../../../ledger/layout.ts';
import { TransferStatus } from '../../../ledger/status.ts';
import { copyU64 } from '../../../ledger/words.ts';
import type { EvenkeelError } from '../error.ts';
import { RequestKind } from '../peers/messages.ts';
import type { RouterDone } from '../peers/router.ts';
import { scatterGather } from '../peers/scatter-gather.ts';
import { concat } from '../words.ts';
import { handleOfAll, type RequestHandle } from './api.ts';
import type { ReadContext } from './context.ts';
import { findSides, homesOf, isResolvedOnOneSide, type UnitRow } from './lookups.ts';
import { WaitingRead } from './waiting-read.ts';

/**
 * Whether the transfer's result at word `at` may cite a transfer that some unit has yet to book.
 * Either the unit's leader has flagged it, or it comes from a further unit, whose flags are not
 * passed back.
 */
export function mayBePremature(results: Uint32Array, at: number): boolean {
  if (citedIdWordOf(results[at + ResultWord.status]!) === NOT_CITED) return false;
  const isFlagged = (results[at + ResultWord.flags]! & ResultFlag.premature) !== 0;
  return isFlagged || results[at + ResultWord.unit] !== 0;
}

/** A stored transfer that a result cites: views of its id in the request, and of that result. */
export interface Citation {
  readonly id: Uint32Array;
  readonly result: Uint32Array;
}

/**
 * Waits until the cited transfers, and their whole chains, are applied in all their
 * units. Every unit on a chain's route locks all of its ids until it has booked its part, so it is
 * enough that no unit has an id locked. All units are asked, because only the chain's first unit
 * knows the route. Fails with `unavailable` after READ_WAIT_MS_MAX.
 */
export function awaitBookedEverywhere(
  context: ReadContext,
  citations: readonly Citation[],
  done: (error: EvenkeelError | null) => void,
): RequestHandle {
  const waitsFor = (): string => 'all units to confirm a transfer that one unit has booked before';
  const wait = new WaitingRead(context, waitsFor, done);
  const poll = (cited: readonly Citation[]): void =>
    findUnfinished(context, cited, wait, (unfinished) => {
      wait.endAttempt();
      if (unfinished.length > 0) return wait.afterPause(() => poll(unfinished));
      wait.cancel();
      done(null);
    });
  poll(citations);
  return wait;
}

/**
 * Passes to `done` the cited transfers that some unit still has in flight, or that only one of
 * their units shows as posted or voided. A unit has an id in flight if it names itself as the
 * transfer's owner, but has no row with the debit side.
 */
function findUnfinished(
  context: ReadContext,
  cited: readonly Citation[],
  wait: WaitingRead,
  done: (unfinished: readonly Citation[]) => void,
): void {
  const [units, words] = [context.units(), concat(cited.map(({ id }) => id))];
  const locate = (unit: number, answered: RouterDone): RequestHandle =>
    context.router.request(unit, RequestKind.locateTransfers, words, answered);
  const located = scatterGather(units, locate, (owners) => {
    const found = findSides(context, words, cited.length, (sides) => {
      const isInFlight = (i: number): boolean =>
        units.some(
          (unit, u) => owners[u]![i] === unit && !homesOf(sides[i]!).some((s) => s.unit === unit),
        );
      for (const [i, { result }] of cited.entries()) takeTimestamp(result, homesOf(sides[i]!));
      done(cited.filter((_, i) => isInFlight(i) || isResolvedOnOneSide(sides[i]!)));
    });
    wait.keep(found);
  });
  wait.keep(handleOfAll(located));
}

/**
 * Gives the result `exists` the stored transfer's timestamp, unless several transfers have its id. A
 * result that was passed back from a further unit has the time of the attempt instead.
 */
function takeTimestamp(result: Uint32Array, homes: readonly UnitRow[]): void {
  const isPassedBack = result[ResultWord.unit] !== 0;
  if (isPassedBack && result[ResultWord.status] === TransferStatus.exists && homes.length === 1)
    copyU64(homes[0]!.row, TransferWord.timestamp, result, ResultWord.timestamp);
}
