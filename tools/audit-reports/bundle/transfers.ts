import { RowKind, TransferWord, WORD_BYTES } from '../../../ledger/layout.ts';
import type { Bundle } from './bundle.ts';
import { LEGS_AT_ONCE, legsByTime, type UnitTransfers } from './unit-transfers.ts';

/**
 * A transfer's id and its debit account's id lie side by side in an entry. Together they identify a
 * transfer.
 */
const KEY_BYTES = 32;

export interface Survey {
  /** Counts each transfer once, however many units booked it. */
  readonly transfers: number;
  /**
   * These transfers between units were under way when the period began or ended, so only one leg is
   * in the bundle.
   */
  readonly halves: ReadonlySet<string>;
}

/** Reads a whole bundle before anything is written. `pause` gets the number of legs so far. */
export async function survey(
  bundle: Bundle,
  pause: (legs: number) => Promise<void>,
): Promise<Survey> {
  const units = unitsOf(bundle);
  const halves = new Set<string>();
  let transfers = 0;
  let legs = 0;
  for (const leg of legsByTime(bundle)) {
    if (!hasOtherLeg(leg, units) || !halves.delete(keyOf(leg))) {
      if (hasOtherLeg(leg, units)) halves.add(keyOf(leg));
      transfers += 1;
    }
    legs += 1;
    if (legs % LEGS_AT_ONCE === 0) await pause(legs);
  }
  return { transfers, halves };
}

/** A transfer in a bundle, valid until the next one is asked for. */
export interface Transfer {
  /** The leg that was booked first. */
  readonly leg: UnitTransfers;
  /**
   * Tells which of its accounts the transfer moves within the period. At least one of the two is
   * true.
   */
  readonly movesDebit: boolean;
  readonly movesCredit: boolean;
}

/**
 * Yields each transfer once, when the first unit has booked it. Transfers between units stay in
 * memory until the other unit has booked them.
 */
export function* transfersOf(
  bundle: Bundle,
  { halves }: Survey,
): Generator<Transfer, void, undefined> {
  const units = unitsOf(bundle);
  const waiting = new Set<string>();
  for (const leg of legsByTime(bundle)) {
    const key = hasOtherLeg(leg, units) ? keyOf(leg) : null;
    if (key !== null && waiting.delete(key)) continue;
    const isWhole = leg.leg === RowKind.both || (key !== null && !halves.has(key));
    if (key !== null && isWhole) waiting.add(key);
    yield {
      leg,
      movesDebit: isWhole || leg.leg === RowKind.debitSide,
      movesCredit: isWhole || leg.leg === RowKind.creditSide,
    };
  }
}

function unitsOf({ units }: Bundle): ReadonlySet<number> {
  return new Set(units.map(({ unit }) => unit));
}

/** Tells whether the other leg may be in the bundle too. */
function hasOtherLeg(leg: UnitTransfers, units: ReadonlySet<number>): boolean {
  return leg.leg !== RowKind.both && units.has(leg.otherUnit);
}

function keyOf({ words, body }: UnitTransfers): string {
  const from = words.byteOffset + (body + TransferWord.id) * WORD_BYTES;
  return Buffer.from(words.buffer, from, KEY_BYTES).toString('latin1');
}
