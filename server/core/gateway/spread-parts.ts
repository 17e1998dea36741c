import { BALANCES_WORDS } from '../../../ledger/layout.ts';
import { add, sumOverflows } from '../../../ledger/u128.ts';
import type { ReadContext } from './context.ts';

// Every unit has a part of each spread (sharded) account (ledger/spread.ts). The account's balances
// are the sums of its parts, each as of the time at which it was read.

const SPREAD_ID = Uint32Array.of(0, 0, 0xffff_fffe, 0xffff_ffff);

/**
 * Returns the units that hold the other parts of spread (sharded) accounts: all except the one unit
 * that owns every spread id and decides whether such an account exists.
 */
export function unitsOfParts(context: ReadContext): number[] {
  const own = context.unitOf(SPREAD_ID, 0);
  return context.units().filter((unit) => unit !== own);
}

/**
 * Adds the 4 balances of one part of a spread (sharded) account to `sums`, saturating at 2^128-1.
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
