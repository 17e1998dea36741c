// Only this module knows the layout of the bank's ids. The bank, the server and the console share it.

import {
  BorrowerCode,
  IdEnd,
  LaterBorrowerCode,
  LaterOwnCode,
  NameCode,
  OverdraftCode,
  OwnCode,
} from './codes.ts';

/** Spread accounts have this party, and customers a lower one. */
export const SPREAD_PARTY = 2n ** 64n - 2n;

/** This keeps the bank's ids apart from the small numbers that people give their own accounts. */
const MARK = 0xba4b;
/**
 * A writer of another ledger can take the usual ids. The accounts then get spare ones with this mark,
 * which have 32 bits that it can't guess in place of the ledger.
 */
const SPARE_MARK = 0xba4c;

/** The accounts of a customer's party have these ends. */
const CUSTOMER_ENDS: ReadonlySet<number> = new Set([
  ...Object.values(BorrowerCode),
  ...Object.values(LaterBorrowerCode),
  OverdraftCode.overdraftInterest,
  IdEnd.deposit,
  IdEnd.interest,
]);

/**
 * The bank works out its state from the rows of the accounts with these ends, so no other program has
 * a reason to book on them. Current accounts, deposits, cash, income, expenses and tax are open to all.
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

/** An account's id is `party << 64 | ledger << 32 | MARK << 16 | code`. */
function lowHalf(ledger: number, code: number): bigint {
  return (BigInt(ledger) << 32n) | BigInt(lowestWord(MARK, code));
}

export function ownAccountId(ledger: number, code: number): bigint {
  return (SPREAD_PARTY << 64n) | lowHalf(ledger, code);
}

export function borrowerAccountId(ledger: number, party: bigint, code: number): bigint {
  return (party << 64n) | lowHalf(ledger, code);
}

/** The key is a hash of the institution's secret and the party, or random for its own accounts. */
export function spareAccountId(usualId: bigint, key: number): bigint {
  const lowest = (BigInt(key) << 32n) | BigInt(lowestWord(SPARE_MARK, endOf(usualId)));
  return ((usualId >> 64n) << 64n) | lowest;
}

/** The accounts of a loan with a number have spare ids, whose key is higher by the number. */
export function numberedId(spareId: bigint, number: number): bigint {
  return ((spareId >> 64n) << 64n) | BigInt.asUintN(64, spareId + (BigInt(number) << 32n));
}

/** True if an account of this ledger with this id is the bank's account with this code. */
export function hasBankId(id: bigint, ledger: number, code: number): boolean {
  return BigInt.asUintN(64, id) === lowHalf(ledger, code) || hasIdEnd(id, code);
}

/** True if the id has one of the endings of `IdEnd`. All these ids are spare ones. */
export function hasIdEnd(id: bigint, end: number): boolean {
  return lowestWordOf(id) === lowestWord(SPARE_MARK, end);
}

export function hasOwnId(id: bigint, ledger: number, code: number): boolean {
  return id >> 64n === SPREAD_PARTY && hasBankId(id, ledger, code);
}

/** A borrower's accounts differ only in the code at the end of their ids, and so do the institution's. */
export function siblingId(id: bigint, code: number): bigint {
  return ((id >> 16n) << 16n) | BigInt(code);
}

/** Gives the code at the end of an id that the institution of this ledger has made, and else null. */
export function bankCodeOf(id: bigint, ledger: number): number | null {
  const end = endOf(id);
  if (!hasIdEnd(id, end)) return hasBankId(id, ledger, end) ? end : null;
  return id >> 64n === SPREAD_PARTY || CUSTOMER_ENDS.has(end) ? end : null;
}

/** Gives the customer for whom the institution of this ledger makes this id, and else null. */
export function customerOfId(id: bigint, ledger: number): bigint | null {
  const party = id >> 64n;
  return hasBankId(id, ledger, endOf(id)) && party > 0n && party < SPREAD_PARTY ? party : null;
}

export function isDepositId(id: bigint): boolean {
  return hasIdEnd(id, IdEnd.deposit);
}

export function isReservedId(id: bigint): boolean {
  return isReservedWord(lowestWordOf(id));
}

/** Tells the same by an id's lowest 32 bits. */
export function isReservedWord(word: number): boolean {
  return isMarked(word) && RESERVED_ENDS.has(word & 0xffff);
}

/** Tells by an id's lowest 32 bits whether a running loan gets this account when it first needs it. */
export function isLaterWord(word: number): boolean {
  return isMarked(word) && LATER_ENDS.has(word & 0xffff);
}

/** The ids that the bank derives for transfers begin with the milliseconds of a midnight (bank/basics/derived-id.ts). */
export function hasDerivedForm(id: bigint): boolean {
  return id >> 80n > 0n && (id >> 80n) % 86_400_000n === 0n;
}

/** Gives the last 16 bits of an id, which are the code in most of the bank's ids. */
export function endOf(id: bigint): number {
  return Number(BigInt.asUintN(16, id));
}

/** Tells by an id's lowest 32 bits whether it may be the bank's. The server asks this of every transfer. */
export function isMarked(word: number): boolean {
  return word >>> 16 === MARK || word >>> 16 === SPARE_MARK;
}

/** Gives the lowest 32 bits that the usual id and the spare id with this end have. */
export function lowestWordsOf(end: number): [usual: number, spare: number] {
  return [lowestWord(MARK, end), lowestWord(SPARE_MARK, end)];
}

function lowestWord(mark: number, end: number): number {
  return mark * 0x1_0000 + end;
}

function lowestWordOf(id: bigint): number {
  return Number(BigInt.asUintN(32, id));
}
