import { TransferWord } from './layout.ts';

// Spread (sharded) accounts, such as a bank's fee account, have a part in every unit. A transfer
// uses the part in the unit of its other account, so that side never makes it cross units.

const HIGH_HALF_HI = 0xffff_ffff;
const HIGH_HALF_LO = 0xffff_fffe;

/**
 * Whether the id at `at` belongs to a spread account, which has a part in every unit. Exactly these
 * ids have 2^64 - 2 as their high 64 bits, so no look-up is needed.
 */
export function isSpreadId(words: Uint32Array, at: number): boolean {
  return words[at + 3] === HIGH_HALF_HI && words[at + 2] === HIGH_HALF_LO;
}

/**
 * Whether the account id at `at` may be that of a spread or clearing account, which any unit can
 * hold whatever the id's hash slot. For speed it tests only the highest word.
 */
export function mayBeInAnyUnit(words: Uint32Array, at: number): boolean {
  return words[at + 3] === HIGH_HALF_HI;
}

/**
 * Returns the offset of the account id that determines the unit of a transfer's debit side. That is
 * the debit account's id, or the credit account's if only the debit account is spread over all
 * units.
 */
export function debitHome(record: Uint32Array, at: number): number {
  const debit = at + TransferWord.debitAccountId;
  const credit = at + TransferWord.creditAccountId;
  return isSpreadId(record, debit) && !isSpreadId(record, credit) ? credit : debit;
}

/**
 * Returns the offset of the account id that determines the unit of a transfer's credit side. That
 * is the credit account's id, or the debit account's if the credit account is spread over all
 * units.
 */
export function creditHome(record: Uint32Array, at: number): number {
  const credit = at + TransferWord.creditAccountId;
  return isSpreadId(record, credit) ? at + TransferWord.debitAccountId : credit;
}
