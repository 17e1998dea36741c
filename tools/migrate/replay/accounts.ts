import { CZK } from '../../terminal/money.ts';

/** All accounts and transfers of a bank's book are in this ledger. */
export const BOOK_LEDGER = CZK.numeric;

/**
 * The first digit follows the chart of accounts: 1 for assets, 2 for liabilities, 4 for income and
 * 5 for expenses.
 */
export const AccountCode = {
  cash: 1010,
  partnerBank: 1020,
  customer: 2010,
  interestIncome: 4010,
  feeIncome: 4020,
  interestExpense: 5010,
} as const;

export type BankAccountKind = Exclude<keyof typeof AccountCode, 'customer'>;

/** An account to create before the book is replayed. Ids and user data are u128. */
export interface PlannedAccount {
  readonly id: bigint;
  readonly ledger: number;
  readonly code: number;
  readonly flags: number;
}

const U64_MAX = 2n ** 64n - 1n;
/** The letters 'BANK' in these bits keep the bank's ids apart from small ones that people type. */
const BANK_ID_BASE = 0x4241_4e4bn << 32n;

/** Joins the two halves of a u128. */
export function u128(high: bigint, low: bigint): bigint {
  if (high < 0n || high > U64_MAX || low < 0n || low > U64_MAX) {
    throw new RangeError(`not two halves of a u128: ${high}, ${low}`);
  }
  return (high << 64n) | low;
}

/**
 * The customer's number is the upper half of the id, so that a second account of the same customer
 * would be in the same slot.
 */
export function customerAccountId(accountNumber: number): bigint {
  if (!Number.isSafeInteger(accountNumber) || accountNumber < 1) {
    throw new RangeError(`not a customer's account number: ${accountNumber}`);
  }
  return u128(BigInt(accountNumber), 1n);
}

/**
 * Gives the id of an account of the bank itself. It consists of the code of its kind and the two
 * letters of a partner bank, which are '' for the general partner account.
 *
 * These ids must never change, because a second replay of a book finds its accounts and transfers
 * by them.
 */
export function bankAccountId(kind: BankAccountKind, partnerBank = ''): bigint {
  if (kind !== 'partnerBank' && partnerBank !== '') {
    throw new RangeError(`a ${kind} account belongs to no partner bank, got '${partnerBank}'`);
  }
  if (partnerBank !== '' && !/^[A-Z]{2}$/.test(partnerBank)) {
    throw new RangeError(`not a partner bank's code of two capital letters: '${partnerBank}'`);
  }
  const letters =
    partnerBank === '' ? 0 : (partnerBank.charCodeAt(0) << 8) | partnerBank.charCodeAt(1);
  return BANK_ID_BASE | (BigInt(AccountCode[kind]) << 16n) | BigInt(letters);
}

/**
 * Gives all accounts of the bank itself that a book may need. Each transfer of a book has one of
 * them on one side.
 */
export function allBankAccountIds(): bigint[] {
  const letters = Array.from({ length: 26 }, (_, i) => String.fromCharCode(65 + i));
  const partnerBanks = letters.flatMap((first) => letters.map((second) => first + second));
  const { customer: _, ...kinds } = AccountCode;
  return [
    ...Object.keys(kinds).map((kind) => bankAccountId(kind as BankAccountKind)),
    ...partnerBanks.map((partnerBank) => bankAccountId('partnerBank', partnerBank)),
  ];
}
