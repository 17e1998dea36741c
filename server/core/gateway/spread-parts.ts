import { BALANCES_WORDS } from '../../../ledger/layout.ts';
import { add, sumOverflows } from '../../../ledger/u128.ts';
import type { ReadContext } from './context.ts';

// A spread account is sharded over all units: each has a shard (part) of it (ledger/spread.ts). The
// account's balances are the sums of its parts, each as of the time at which it was read.

const SPREAD_ID = Uint32Array.of(0, 0, 0xffff_fffe, 0xffff_ffff);

/**
 * Returns the units that hold the secondary shards (parts) of accounts that are sharded over all
 * units: all except the one unit that owns every such id and decides whether the account exists.
 */
export function unitsOfParts(context: ReadContext): number[] {
  const own = context.unitOf(SPREAD_ID, 0);
  return context.units().filter((unit) => unit !== own);
}

/**
 * Adds the 4 balances (debits and credits, pending and posted) of one shard of an account to
 * `sums`, saturating at 2^128-1.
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
