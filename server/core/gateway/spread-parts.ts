import { BALANCES_WORDS } from '../../../ledger/layout.ts';
import { add, sumOverflows } from '../../../ledger/u128.ts';
import type { ReadContext } from './context.ts';

// Every unit has a part of each spread account (ledger/spread.ts). The account's balances are the
// sums of its parts, each as of its own read.

const SPREAD_ID = Uint32Array.of(0, 0, 0xffff_fffe, 0xffff_ffff);

/**
 * All spread ids are in one slot, so one unit decides about all of them. These are the other units.
 */
export function unitsOfParts(context: ReadContext): number[] {
  const own = context.unitOf(SPREAD_ID, 0);
  return context.units().filter((unit) => unit !== own);
}

/**
 * Adds a part's four balances. Each part may hold up to 2^128-1, and a sum that would pass this
 * stays there.
 */
export function addBalances(
  sums: Uint32Array,
  at: number,
  part: Uint32Array,
  partAt: number,
): void {
  for (let column = 0; column < BALANCES_WORDS; column += 4) {
    if (sumOverflows(sums, at + column, part, partAt + column)) {
      sums.fill(0xffff_ffff, at + column, at + column + 4);
    } else add(sums, at + column, part, partAt + column);
  }
}
