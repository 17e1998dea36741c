import { isEarmarking, kindOf, openFlagsOf } from '../crossing-kind.ts';
import { OpenFlag, OpenRowWord, TransferWord } from '../layout.ts';
import { creditHome, debitHome } from '../spread.ts';
import type { Seal } from '../state/seals.ts';
import { readU64 } from '../words.ts';
import { openRows, type UnitOf, u128At } from './settle-cut.ts';

/** A transfer is open in the unit of its debit account, in that of its credit account, or in both. */
export interface UnderWay {
  readonly ledger: number;
  readonly fromUnit: number;
  readonly toUnit: number;
}

/** Yields each transfer between two units that is open in the seals of one epoch, once. */
export function* crossingsUnderWay(seals: readonly Seal[], unitOf: UnitOf): Generator<UnderWay> {
  const seen = new Set<string>();
  const record = OpenRowWord.record;
  for (const { unit, row } of openRows(seals)) {
    // Such a row only goes round to confirm a refusal, and may name any ledger.
    if ((openFlagsOf(row) & OpenFlag.doomed) !== 0) continue;
    const fromUnit = unitOf(row, debitHome(row, record));
    const toUnit = unitOf(row, creditHome(row, record));
    // A chain is open with all its members in each unit that waits, but only a unit that has a side
    // of a member has tested its ledger.
    if (fromUnit === toUnit || (unit !== fromUnit && unit !== toUnit)) continue;
    if (isEarmarking(kindOf(row))) {
      // All units have a member with the timestamp of its first one. A client may have used its id
      // alone for something else in one of them.
      const id = u128At(row, record + TransferWord.id);
      const member = `${id}/${readU64(row, record + TransferWord.timestamp)}`;
      if (seen.has(member)) continue;
      seen.add(member);
    }
    yield { ledger: row[record + TransferWord.ledger]!, fromUnit, toUnit };
  }
}
