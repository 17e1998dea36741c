import { crossingKindOf, isEarmarking, openFlagsOf } from '../crossing-kind.ts';
import { OpenFlag, OpenRowWord, TransferWord } from '../layout.ts';
import { creditHome, debitHome } from '../spread.ts';
import type { Seal } from '../state/seals.ts';
import { readU64 } from '../words.ts';
import { openRows, type UnitOf, u128At } from './settle-cut.ts';

/**
 * A cross-unit transfer between prepare and commit, from its debit account's unit to its credit
 * account's unit. At least one of the 2 units has not finished it.
 */
export interface TransferInFlight {
  readonly ledger: number;
  readonly fromUnit: number;
  readonly toUnit: number;
}

/**
 * Yields, once each, the cross-unit transfers that were in flight at a cluster-wide snapshot.
 * `seals` has each unit's recorded state at that snapshot, from unit 1 on.
 */
export function* crossingsUnderWay(
  seals: readonly Seal[],
  unitOf: UnitOf,
): Generator<TransferInFlight> {
  const seen = new Set<string>();
  const record = OpenRowWord.record;
  for (const { unit, row } of openRows(seals)) {
    // Skip transfers that are already refused, and visit other units only to look for a refusal of
    // higher precedence. They are never booked, and may name any ledger.
    if ((openFlagsOf(row) & OpenFlag.confirming) !== 0) continue;
    const fromUnit = unitOf(row, debitHome(row, record));
    const toUnit = unitOf(row, creditHome(row, record));
    // Each waiting unit lists all transfers of a linked chain, but only a unit with one of a
    // transfer's accounts has checked its ledger.
    if (fromUnit === toUnit || (unit !== fromUnit && unit !== toUnit)) continue;
    if (isEarmarking(crossingKindOf(row))) {
      // Deduplicate by id and timestamp, which all units share. A client may have reused the id
      // alone in one of them.
      const id = u128At(row, record + TransferWord.id);
      const key = `${id}/${readU64(row, record + TransferWord.timestamp)}`;
      if (seen.has(key)) continue;
      seen.add(key);
    }
    yield { ledger: row[record + TransferWord.ledger]!, fromUnit, toUnit };
  }
}
