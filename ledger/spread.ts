import { TransferWord } from './layout.ts';

// A spread account, such as a bank's fee account, is sharded over all units. A transfer uses the
// share in the unit of its other account, so a spread account never makes it cross units.

const HIGH_HALF_HI = 0xffff_ffff;
const HIGH_HALF_LO = 0xffff_fffe;

/**
 * Whether the id at `at` is that of an account that is sharded over all units (spread). Exactly
 * these ids have 2^64 - 2 as their high 64 bits, so no look-up is needed.
 */
export function isSpreadId(words: Uint32Array, at: number): boolean {
  return words[at + 3] === HIGH_HALF_HI && words[at + 2] === HIGH_HALF_LO;
}

/**
 * Whether the id at `at` may be that of a clearing account or of an account sharded over all units.
 * Any unit can hold those, whatever the id hashes to. For speed it tests only the highest word.
 */
export function mayBeInAnyUnit(words: Uint32Array, at: number): boolean {
  return words[at + 3] === HIGH_HALF_HI;
}

/**
 * Returns the offset of the account id that determines which unit books a transfer's debit. That is
 * the debit account's id, or the credit account's if only the debit account is sharded over all
 * units.
 */
export function debitHome(record: Uint32Array, at: number): number {
  const debit = at + TransferWord.debitAccountId;
  const credit = at + TransferWord.creditAccountId;
  return isSpreadId(record, debit) && !isSpreadId(record, credit) ? credit : debit;
}

/**
 * Returns the offset of the account id that determines which unit books a transfer's credit. That
 * is the credit account's id, or the debit account's if the credit account is sharded over all
 * units.
 */
export function creditHome(record: Uint32Array, at: number): number {
  const credit = at + TransferWord.creditAccountId;
  return isSpreadId(record, credit) ? at + TransferWord.debitAccountId : credit;
}
