import type { Account } from '../../../client/index.ts';
import { CZK } from '../../terminal/money.ts';

/** The ledger (CZK) of all accounts and transfers that `evenkeel replay` creates. */
export const BOOK_LEDGER = CZK.numeric;

/**
 * Account codes used by a replay. The first digit follows the chart of accounts: 1 for assets, 2
 * for liabilities, 4 for income and 5 for expenses.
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

/** An account to create before a transaction file is replayed. */
export type PlannedAccount = Pick<Account, 'id' | 'ledger' | 'code' | 'flags'>;

const U64_MAX = 2n ** 64n - 1n;
/**
 * Prefix of the bank's internal account ids: 'BANK' in ASCII, which keeps them apart from the small
 * ids that people type.
 */
const BANK_ID_BASE = 0x4241_4e4bn << 32n;

/** Combines two 64-bit halves into a u128. */
export function u128(high: bigint, low: bigint): bigint {
  if (high < 0n || high > U64_MAX || low < 0n || low > U64_MAX) {
    throw new RangeError(`not two halves of a u128: ${high}, ${low}`);
  }
  return (high << 64n) | low;
}

/**
 * Returns a customer's account id. The customer's number is its upper 64 bits, so a second account
 * of that customer would be in the same hash slot and unit.
 */
export function customerAccountId(accountNumber: number): bigint {
  if (!Number.isSafeInteger(accountNumber) || accountNumber < 1) {
    throw new RangeError(`not a customer's account number: ${accountNumber}`);
  }
  return u128(BigInt(accountNumber), 1n);
}

/**
 * Returns the id of one of the bank's internal accounts, made of its kind's code and the two
 * letters of a partner bank ('' for the general partner account).
 *
 * These ids must never change, because a repeated replay finds its accounts and transfers by them.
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
 * Returns the ids of all the bank's internal accounts that a replay may use. Every replayed
 * transfer has one of them on one side.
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
