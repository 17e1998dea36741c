import { TransferWord } from './layout.ts';

// An account with the flag `spread`, such as a bank's own fee account, has a part in every unit. A
// transfer takes the part that is where its other account lives, so that neither it nor a chain has
// to go to another unit for that side.

const HIGH_HALF_HI = 0xffff_ffff;
const HIGH_HALF_LO = 0xffff_fffe;

/**
 * A spread account's high 64 bits are 2^64-2, and no other account's are. So nobody has to look the
 * account up.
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
 * Returns where in the transfer record at `at` the id stands whose slot tells the unit of the debit
 * side, which is the transfer's home. This is the debit account's id; if that is spread it is the
 * credit account's, unless both are.
 */
export function debitHome(record: Uint32Array, at: number): number {
  const debit = at + TransferWord.debitAccountId;
  const credit = at + TransferWord.creditAccountId;
  return isSpreadId(record, debit) && !isSpreadId(record, credit) ? credit : debit;
}

/** Returns where the id stands whose slot tells the unit of the credit side. */
export function creditHome(record: Uint32Array, at: number): number {
  const credit = at + TransferWord.creditAccountId;
  return isSpreadId(record, credit) ? at + TransferWord.debitAccountId : credit;
}
