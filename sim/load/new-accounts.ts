import { AccountFlag, AccountWord, RECORD_WORDS } from '../../ledger/layout.ts';
import { type Accounts, CODE, LEDGER } from './accounts.ts';
import { NONE, type Requests } from './requests.ts';

/** A chain has so many new accounts at the most. */
export const NEW_ACCOUNTS_MAX = 4;
/** One chain in so many begins with a spread account. */
const SPREAD_EVERY = 5;
/**
 * One chain in so many ends with an account that is there already, and differs, so that nothing of
 * it may ever be created.
 */
const TAKEN_EVERY = 4;

/** New accounts that are not spread have these flags in turn. */
const FLAGS = [
  0,
  AccountFlag.debitsMustNotExceedCredits,
  AccountFlag.creditsMustNotExceedDebits,
  AccountFlag.history,
] as const;

/** A request of the kind `accounts` asks for several of these. */
export interface NewAccount {
  /** An id has four words. */
  readonly id: Uint32Array;
  readonly flags: number;
  /** Each unit gets a part of a spread account. */
  readonly isSpread: boolean;
  /** A taken account is the load's first, which has no user data. */
  readonly isTaken: boolean;
}

/**
 * New accounts follow from the row that first asks for them. Each is of a party of its own, and so
 * of anyone's unit. A customer of a spare unit opens every other one there.
 */
export function newAccountsOf(
  { amount, debit }: Requests,
  known: Accounts,
  of: number,
): NewAccount[] {
  const count = amount[of]!;
  return Array.from({ length: count }, (_, i) => {
    const isTaken = mustFail(of) && i === count - 1;
    const isSpread = of % SPREAD_EVERY === 0 && i === 0;
    const party = isSpread ? [0xffff_fffe, 0xffff_ffff] : [of * NEW_ACCOUNTS_MAX + i + 1, 0];
    const id = Uint32Array.from(isTaken ? [1, 0, 0, 0] : [of + 1, 0, ...party]);
    if (!isTaken && !isSpread && i % 2 === 0) known.chooseBeside(debit[of]!, id);
    const flags = isSpread ? AccountFlag.spread : FLAGS[(of + i) % FLAGS.length]!;
    return { id, flags, isSpread, isTaken };
  });
}

/** A rival or a repetition asks for the accounts of an earlier row. */
export function firstAskedBy(requests: Requests, row: number): number {
  const origin = requests.origin(row);
  const of = requests.of[origin]!;
  return of === NONE ? origin : of;
}

export function mustFail(of: number): boolean {
  return of % TAKEN_EVERY === 0;
}

/**
 * A rival asks for the accounts of another row in reverse, so that it may begin in another unit.
 * Every other rival asks for each by itself, unless they must not be created.
 */
export function isOneByOne(requests: Requests, row: number): boolean {
  const origin = requests.origin(row);
  const of = firstAskedBy(requests, row);
  return of !== origin && origin % 2 === 0 && !mustFail(of);
}

export function newAccountRecords(requests: Requests, known: Accounts, row: number): Uint32Array {
  const of = firstAskedBy(requests, row);
  const accounts = newAccountsOf(requests, known, of);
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
