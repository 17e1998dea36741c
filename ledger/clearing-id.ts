import { highHalf, packHalves } from './fields.ts';
import { CLEARING_ACCOUNTS_MAX, CLEARING_NUMBER_SHIFT } from './layout.ts';

/**
 * Writes the id of the clearing account that a leg is on: 2^128 - 2^64 + (ledger << 32 | other unit
 * << 16 | number). In ids the numbers begin with 1. `kindWord` is as in TransferRowWord.leg.
 */
export function writeClearingId(
  kindWord: number,
  ledger: number,
  words: Uint32Array,
  at: number,
): void {
  const clearing = (kindWord >>> CLEARING_NUMBER_SHIFT) & (CLEARING_ACCOUNTS_MAX - 1);
  words[at] = packHalves(clearing + 1, highHalf(kindWord));
  words[at + 1] = ledger;
  words[at + 2] = 0xffff_ffff;
  words[at + 3] = 0xffff_ffff;
}
