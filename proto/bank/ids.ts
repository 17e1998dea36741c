// The layout of the bank's account ids, which only this module knows. The bank, the server and the
// console share it.

import {
  BorrowerCode,
  IdEnd,
  LaterBorrowerCode,
  LaterOwnCode,
  NameCode,
  OverdraftCode,
  OwnCode,
} from './codes.ts';

/**
 * The party (high 64 bits of an id) of all spread (sharded) accounts. Customers have lower parties.
 */
export const SPREAD_PARTY = 2n ** 64n - 2n;

/**
 * Tag in bits 16 to 31 of the bank's usual account ids. It keeps them apart from the small ids that
 * users choose.
 */
const TAG = 0xba4b;
/**
 * Tag in bits 16 to 31 of a fallback (spare) account id. A writer of another ledger can take the
 * predictable usual ids, so a fallback id has 32 unguessable bits in place of the ledger number.
 */
const SPARE_TAG = 0xba4c;

/**
 * Id suffixes (lowest 16 bits) of the accounts that belong to a customer, rather than to the
 * institution.
 */
const CUSTOMER_ENDS: ReadonlySet<number> = new Set([
  ...Object.values(BorrowerCode),
  ...Object.values(LaterBorrowerCode),
  OverdraftCode.overdraftInterest,
  IdEnd.deposit,
  IdEnd.interest,
]);

/**
 * Id suffixes (lowest 16 bits) of the accounts from whose history the bank computes its state, so
 * no other program should book on them. Current accounts, deposits, cash, income, expenses and tax
 * are open to all.
 */
const RESERVED_ENDS: ReadonlySet<number> = new Set([
  ...Object.values(BorrowerCode).filter((code) => code !== BorrowerCode.current),
  ...Object.values(LaterBorrowerCode),
  ...Object.values(NameCode),
  OverdraftCode.overdraftInterest,
  OwnCode.accrued,
  OwnCode.corrections,
  OwnCode.granted,
  OwnCode.diary,
  OwnCode.diaryContra,
  LaterOwnCode.arrearsContra,
  IdEnd.interest,
  IdEnd.accrued,
  IdEnd.result,
  IdEnd.retained,
]);

const LATER_ENDS: ReadonlySet<number> = new Set(
  Object.values({ ...LaterBorrowerCode, ...LaterOwnCode }),
);

/**
 * Returns the low 64 bits of a usual account id, whose layout is `party << 64 | ledger << 32 | TAG
 * << 16 | code`.
 */
function lowHalf(ledger: number, code: number): bigint {
  return (BigInt(ledger) << 32n) | BigInt(lowestWord(TAG, code));
}

export function ownAccountId(ledger: number, code: number): bigint {
  return (SPREAD_PARTY << 64n) | lowHalf(ledger, code);
}

export function borrowerAccountId(ledger: number, party: bigint, code: number): bigint {
  return (party << 64n) | lowHalf(ledger, code);
}

/**
 * Returns the fallback (spare) form of an account id, with `key` in place of the ledger number so
 * that writers of other ledgers can't guess it. The key is random, or a hash that includes the
 * institution's secret.
 */
export function spareAccountId(usualId: bigint, key: number): bigint {
  const lowest = (BigInt(key) << 32n) | BigInt(lowestWord(SPARE_TAG, idSuffix(usualId)));
  return ((usualId >> 64n) << 64n) | lowest;
}

/**
 * Returns the account id for a numbered loan or deposit: the fallback (spare) id with `number`
 * added to its key in bits 32 to 63.
 */
export function numberedId(spareId: bigint, number: number): bigint {
  return ((spareId >> 64n) << 64n) | BigInt.asUintN(64, spareId + (BigInt(number) << 32n));
}

/**
 * Whether the id has the form of the bank's account with this code in this ledger, as a usual or a
 * fallback (spare) id.
 */
export function hasBankId(id: bigint, ledger: number, code: number): boolean {
  return BigInt.asUintN(64, id) === lowHalf(ledger, code) || hasIdEnd(id, code);
}

/**
 * Whether the id is a fallback (spare) id whose lowest 16 bits are `end`. All accounts with a
 * suffix from `IdEnd` have such ids.
 */
export function hasIdEnd(id: bigint, end: number): boolean {
  return lowestWordOf(id) === lowestWord(SPARE_TAG, end);
}

export function hasOwnId(id: bigint, ledger: number, code: number): boolean {
  return id >> 64n === SPREAD_PARTY && hasBankId(id, ledger, code);
}

/**
 * Replaces the code in an id's lowest 16 bits. The accounts of one loan differ only there, as do
 * the institution's general-ledger accounts.
 */
export function siblingId(id: bigint, code: number): bigint {
  return ((id >> 16n) << 16n) | BigInt(code);
}

/**
 * Returns the code in the lowest 16 bits of an account id that has the bank's form for this ledger,
 * or else null.
 */
export function bankCodeOf(id: bigint, ledger: number): number | null {
  const end = idSuffix(id);
  if (!hasIdEnd(id, end)) return hasBankId(id, ledger, end) ? end : null;
  return id >> 64n === SPREAD_PARTY || CUSTOMER_ENDS.has(end) ? end : null;
}

/**
 * Returns the customer's party number if the id has the form of one of the bank's customer accounts
 * in this ledger, or else null.
 */
export function customerOfId(id: bigint, ledger: number): bigint | null {
  const party = id >> 64n;
  return hasBankId(id, ledger, idSuffix(id)) && party > 0n && party < SPREAD_PARTY ? party : null;
}

export function isDepositId(id: bigint): boolean {
  return hasIdEnd(id, IdEnd.deposit);
}

export function isReservedId(id: bigint): boolean {
  return isReservedWord(lowestWordOf(id));
}

/**
 * Whether an id with these lowest 32 bits is an internal account of the bank, on which no other
 * program should book.
 */
export function isReservedWord(word: number): boolean {
  return hasBankTag(word) && RESERVED_ENDS.has(word & 0xffff);
}

/**
 * Whether an id with these lowest 32 bits is one of the accounts that the bank creates on demand
 * for a running loan.
 */
export function isLaterWord(word: number): boolean {
  return hasBankTag(word) && LATER_ENDS.has(word & 0xffff);
}

/**
 * Whether a transfer id has the form of the bank's deterministic ids, whose top 48 bits are a UTC
 * midnight in Unix milliseconds (bank/basics/derived-id.ts).
 */
export function hasDerivedForm(id: bigint): boolean {
  return id >> 80n > 0n && (id >> 80n) % 86_400_000n === 0n;
}

/** Returns the lowest 16 bits of an id, which are the account code in most of the bank's ids. */
export function idSuffix(id: bigint): number {
  return Number(BigInt.asUintN(16, id));
}

/**
 * Whether an id with these lowest 32 bits carries one of the bank's tags, and so may be the bank's.
 * A cheap filter that the server runs on every transfer.
 */
export function hasBankTag(word: number): boolean {
  return word >>> 16 === TAG || word >>> 16 === SPARE_TAG;
}

/**
 * Returns the lowest 32 bits of the usual and of the fallback (spare) account id whose lowest 16
 * bits are `end`.
 */
export function lowestWordsOf(end: number): [usual: number, spare: number] {
  return [lowestWord(TAG, end), lowestWord(SPARE_TAG, end)];
}

function lowestWord(tag: number, end: number): number {
  return tag * 0x1_0000 + end;
}

function lowestWordOf(id: bigint): number {
  return Number(BigInt.asUintN(32, id));
}
