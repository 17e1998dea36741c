import { highHalf, packHalves } from './fields.ts';
import { CLEARING_ACCOUNTS_MAX, CLEARING_NUMBER_SHIFT } from './layout.ts';

/**
 * Writes at `at` the id of the clearing account that takes the remote side of a stored cross-unit
 * transfer. `kindWord` is the transfer's word that packs the other unit and the clearing account's
 * number. The id is 2^128 - 2^64 + (ledger << 32 | other unit << 16 | number), where numbers start
 * at 1.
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
