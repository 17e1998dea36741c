import { AccountFlag, AccountWord, RECORD_WORDS } from '../../ledger/layout.ts';
import { CODE, LEDGER, type LoadAccounts } from './accounts.ts';
import { NO_ROW, type RequestTable } from './requests.ts';

/** Maximum number of new accounts in one chain. */
export const NEW_ACCOUNTS_MAX = 4;
/**
 * Every 5th chain of new accounts starts with an account that is sharded over all units (spread).
 */
const SPREAD_EVERY = 5;
/**
 * Every 4th chain of new accounts ends with an id that already exists with other fields, so that
 * the whole chain must fail.
 */
const TAKEN_EVERY = 4;

/** Flags that new accounts get in rotation, unless they are spread (sharded). */
const FLAGS = [
  0,
  AccountFlag.debitsMustNotExceedCredits,
  AccountFlag.creditsMustNotExceedDebits,
  AccountFlag.history,
] as const;

/** One of the accounts that a request of kind `accounts` creates. */
export interface LoadAccount {
  /** The 128-bit id, as 4 words. */
  readonly id: Uint32Array;
  readonly flags: number;
  /** Whether it is a spread (sharded) account, which has a part in every unit. */
  readonly isSpread: boolean;
  /**
   * Whether the id is that of the load's first account, which exists with other user data. Creating
   * it must fail.
   */
  readonly isTaken: boolean;
}

/**
 * Returns the accounts that the request with index `origin` creates, which are derived from that
 * index. Each belongs to a different customer, and so to an arbitrary unit. If the request's
 * `debit` account was placed in a nearly empty unit kept for growth, every second new account goes
 * there too.
 */
export function newAccountsOf(
  { amount, debit }: RequestTable,
  existing: LoadAccounts,
  origin: number,
): LoadAccount[] {
  const count = amount[origin]!;
  return Array.from({ length: count }, (_, i) => {
    const isTaken = mustFail(origin) && i === count - 1;
    const isSpread = origin % SPREAD_EVERY === 0 && i === 0;
    const party = isSpread ? [0xffff_fffe, 0xffff_ffff] : [origin * NEW_ACCOUNTS_MAX + i + 1, 0];
    const id = Uint32Array.from(isTaken ? [1, 0, 0, 0] : [origin + 1, 0, ...party]);
    if (!isTaken && !isSpread && i % 2 === 0) existing.chooseBeside(debit[origin]!, id);
    const flags = isSpread ? AccountFlag.spread : FLAGS[(origin + i) % FLAGS.length]!;
    return { id, flags, isSpread, isTaken };
  });
}

/**
 * Returns the index of the request that first tried to create the same accounts as `row`. A repeat
 * or a racing rival refers to an earlier request.
 */
export function firstRequestOf(requests: RequestTable, row: number): number {
  const origin = requests.origin(row);
  const of = requests.of[origin]!;
  return of === NO_ROW ? origin : of;
}

export function mustFail(origin: number): boolean {
  return origin % TAKEN_EVERY === 0;
}

/**
 * Whether a request creates its accounts independently and not as a chain. Every second rival (a
 * request that races an earlier one for the same accounts) does so, unless the chain is meant to
 * fail.
 */
export function isOneByOne(requests: RequestTable, row: number): boolean {
  const origin = requests.origin(row);
  const of = firstRequestOf(requests, row);
  return of !== origin && origin % 2 === 0 && !mustFail(of);
}

/**
 * Returns the packed records of a request for new accounts. A request that races an earlier one for
 * the same accounts sends them in reverse, so that its chain may start in another unit.
 */
export function newAccountRecords(
  requests: RequestTable,
  existing: LoadAccounts,
  row: number,
): Uint32Array {
  const of = firstRequestOf(requests, row);
  const accounts = newAccountsOf(requests, existing, of);
  if (of !== requests.origin(row)) accounts.reverse();
  const isLinked = !isOneByOne(requests, row);
  const records = new Uint32Array(accounts.length * RECORD_WORDS);
  for (const [i, { id, flags }] of accounts.entries()) {
    const at = i * RECORD_WORDS;
    const linked = isLinked && i < accounts.length - 1 ? AccountFlag.linked : 0;
    records.set(id, at + AccountWord.id);
    records.set(id, at + AccountWord.userData128);
    records[at + AccountWord.userData64] = of;
    records[at + AccountWord.ledger] = LEDGER;
    records[at + AccountWord.codeAndFlags] = ((flags | linked) << 16) | CODE;
  }
  return records;
}
