/**
 * One ledger tests a transfer by its rules in a fixed order, and a chain member by member. The first
 * failure names the result. A unit that finds a failure can't know whether another unit, which has
 * not been asked yet, would find an earlier one: 1,000 from an account that has 100 to one that does
 * not exist is `credit_account_not_found`, not `exceeds_credits`.
 *
 * Such a unit refuses nothing, and answers with a doubt. The gateway sends the transfer or chain
 * again, along a route that ends in that unit. The others test all that comes before the failure,
 * and earmark it so that it stays true. The last one then finds the failure again, and refuses for
 * good. Such an attempt is doomed: if the failure has gone, it is given up too.
 *
 * The pending transfer of a post or void without accounts may be in any unit, so that no unit can
 * refuse it alone. The route of such a search has all units. Each keeps both ids unused until the
 * last one has answered, and then burns that of the post or void.
 */
import { TransferWord } from './layout.ts';
import { resolves } from './row-kind.ts';
import { TransferStatus } from './status.ts';
import { isHighHalfMax, isZero } from './u128.ts';

const S = TransferStatus;
/** A doubt has a status in 8 bits, the unit that found it in 11, and the member in the rest. */
const UNIT_SHIFT = 8;
const MEMBER_SHIFT = 19;
/** As a status a doubt has this in place of the member, whose result it is. */
const AS_STATUS = 0x800;

/** TransferStatus lists the refusals in the order of the rules. Odd ranks are left for `rankOf`. */
const RANKS = new Map<number, number>(Object.values(S).map((status, i) => [status, 2 * i]));
const rank = (status: number): number => RANKS.get(status)!;

/** Each group of rules ends at this rank. */
export const Rank = {
  head: rank(S.id_must_not_be_int_max),
  id: rank(S.id_already_failed),
  /** The rules up to here look at no account. */
  fields: rank(S.code_must_not_be_zero),
  accounts: rank(S.credit_account_not_found),
  /** The rules up to here do not depend on what a balancing transfer books. */
  closed: rank(S.credit_account_blocked),
} as const;
RANKS.set(S.crossing_chain_unsupported, Rank.head);
RANKS.set(S.spread_account_must_not_balance_or_close, Rank.fields);

export function doubtStatus(unit: number, status: number): number {
  return (AS_STATUS << MEMBER_SHIFT) | (unit << UNIT_SHIFT) | status;
}

export function isDoubt(status: number): boolean {
  return status >>> MEMBER_SHIFT === AS_STATUS;
}

/** Makes the doubt of a chain from the status of that member. */
export function doubtOf(status: number, member: number): number {
  return ((member << MEMBER_SHIFT) | (status & ((1 << MEMBER_SHIFT) - 1))) >>> 0;
}

export function doubtedMember(doubt: number): number {
  return doubt >>> MEMBER_SHIFT;
}

export function doubtingUnit(doubt: number): number {
  return (doubt & ((1 << MEMBER_SHIFT) - 1)) >>> UNIT_SHIFT;
}

export function doubtedStatus(doubt: number): number {
  return doubt & ((1 << UNIT_SHIFT) - 1);
}

/**
 * Tells how early the rules give the transfer record at `at` that refusal. `isHome`: the unit of its
 * debit side has found it.
 */
export function rankOf(status: number, record: Uint32Array, at: number, isHome: boolean): number {
  const own = RANKS.get(status) ?? Rank.head;
  const closed = rank(S.debit_account_already_closed);
  if (!resolves(record, at) || own <= Rank.fields || own >= closed) return own;
  if (lacksAccounts(record, at)) return Rank.fields;
  // The far unit has a copy of the pending transfer, but the home unit's counts first.
  return isHome ? own : closed - 1;
}

/** The gateway has found no pending transfer by which to name the accounts of the post or void. */
export function lacksAccounts(record: Uint32Array, at: number): boolean {
  const debit = at + TransferWord.debitAccountId;
  const isNobody = isZero(record, debit) || isHighHalfMax(record, debit);
  return isNobody || isZero(record, at + TransferWord.creditAccountId);
}

/** The record is a post or void that leaves out an account, which is that of its pending transfer. */
export function isUnnamed(record: Uint32Array, at: number): boolean {
  const { debitAccountId, creditAccountId } = TransferWord;
  if (!resolves(record, at)) return false;
  return isZero(record, at + debitAccountId) || isZero(record, at + creditAccountId);
}

/** All units must agree to this refusal of the record. */
export function isSearch(status: number, record: Uint32Array, at: number): boolean {
  return status === S.pending_transfer_not_found && isUnnamed(record, at);
}
