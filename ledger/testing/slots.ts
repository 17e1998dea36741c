import { SLOT_COUNT } from '../layout.ts';
import { isSpread, RESERVED_IDS_FROM, type TransferFields } from '../model/fields.ts';
import { slotOf } from '../slot.ts';
import { idWords } from './records.ts';

export const UNITS = [1, 2, 3] as const;

/** Returns a slot map that assigns the hash slots to the units round-robin. */
export function dealtSlots(units: number): Uint16Array {
  return Uint16Array.from({ length: SLOT_COUNT }, (_, slot) => 1 + (slot % units));
}

export function unitOfAccount(id: bigint, units: number = UNITS.length): number {
  return 1 + (slotOf(idWords(id), 0) % units);
}

/** Returns the unit of the debit side. A spread account is wherever the other account is. */
export function homeOf({ debit, credit }: TransferFields): number {
  return unitOfAccount(isSpread(debit) && !isSpread(credit) ? credit : debit);
}

/** Returns the n-th small account id, from 0, that the unit owns. */
export function accountIn(unit: number, n: number): bigint {
  let left = n;
  for (let id = 1n; ; id += 1n) {
    if (unitOfAccount(id) !== unit) continue;
    if (left === 0) return id;
    left -= 1;
  }
}

/** Returns the id of a clearing account for another unit's accounts. Numbers begin with 1. */
export function clearingId(ledger: number, otherUnit: number, number = 1): bigint {
  return (
    RESERVED_IDS_FROM + ((BigInt(ledger) << 32n) | (BigInt(otherUnit) << 16n) | BigInt(number))
  );
}
