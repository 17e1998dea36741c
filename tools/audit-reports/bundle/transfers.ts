import { RowKind } from '../../../ledger/layout.ts';
import type { Bundle } from './bundle.ts';
import { idKey } from './record-key.ts';
import { LEGS_PER_PAUSE, legsByTime, type TransferCursor } from './transfer-cursor.ts';

/** What a first pass over an audit bundle finds out about its transfers. */
export interface BundleSurvey {
  /** Number of transfers. A cross-unit transfer counts once. */
  readonly transfers: number;
  /**
   * Keys of the cross-unit transfers with only one leg in the bundle, because they were in flight
   * when the period began or ended.
   */
  readonly halves: ReadonlySet<string>;
}

/**
 * Makes a first pass over an audit bundle, to count its transfers and find those with only one leg
 * in it. `pause` is awaited periodically with the number of legs read, for progress and
 * cancellation.
 */
export async function surveyBundle(
  bundle: Bundle,
  pause: (legs: number) => Promise<void>,
): Promise<BundleSurvey> {
  const units = unitsOf(bundle);
  const halves = new Set<string>();
  let transfers = 0;
  let legs = 0;
  for (const leg of legsByTime(bundle)) {
    if (!hasOtherLeg(leg, units) || !halves.delete(idKey(leg.words, leg.body))) {
      if (hasOtherLeg(leg, units)) halves.add(idKey(leg.words, leg.body));
      transfers += 1;
    }
    legs += 1;
    if (legs % LEGS_PER_PAUSE === 0) await pause(legs);
  }
  return { transfers, halves };
}

/**
 * A transfer of an audit bundle, as `transfersOf` yields it. Valid only until the next one is
 * yielded.
 */
export interface BundleTransfer {
  /** A cursor at the transfer's leg (one unit's record of it) that was booked first. */
  readonly leg: TransferCursor;
  /**
   * Whether the debit was booked within the bundle's period. At least one of `movesDebit` and
   * `movesCredit` is true.
   */
  readonly movesDebit: boolean;
  readonly movesCredit: boolean;
}

/**
 * Yields each transfer of an audit bundle once, in order of booking. A cross-unit transfer is
 * yielded at its first leg, and its key stays in memory until the second leg is read.
 */
export function* transfersOf(
  bundle: Bundle,
  { halves }: BundleSurvey,
): Generator<BundleTransfer, void, undefined> {
  const units = unitsOf(bundle);
  const waiting = new Set<string>();
  for (const leg of legsByTime(bundle)) {
    const key = hasOtherLeg(leg, units) ? idKey(leg.words, leg.body) : null;
    if (key !== null && waiting.delete(key)) continue;
    const isWhole = leg.rowKind === RowKind.both || (key !== null && !halves.has(key));
    if (key !== null && isWhole) waiting.add(key);
    yield {
      leg,
      movesDebit: isWhole || leg.rowKind === RowKind.debitSide,
      movesCredit: isWhole || leg.rowKind === RowKind.creditSide,
    };
  }
}

function unitsOf({ units }: Bundle): ReadonlySet<number> {
  return new Set(units.map(({ unit }) => unit));
}

/** Whether this is one leg of a cross-unit transfer whose other unit is also in the bundle. */
function hasOtherLeg(leg: TransferCursor, units: ReadonlySet<number>): boolean {
  return leg.rowKind !== RowKind.both && units.has(leg.otherUnit);
}
