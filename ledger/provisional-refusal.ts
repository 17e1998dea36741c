/**
 * Provisional refusals, which make a transfer's status independent of where its accounts live.
 *
 * An unsharded ledger checks a transfer's rules in a fixed order, and a chain of linked transfers
 * one by one. The first failure is the result. A unit that finds a failure can't know whether a
 * unit that has not been asked yet would find an earlier one: 1,000 from an account that has 100 to
 * one that does not exist is `credit_account_not_found`, not `exceeds_credits`.
 *
 * So the unit changes nothing and returns a provisional refusal. The server that took the request
 * then sends a confirming attempt along a route that ends in that unit. The other units check
 * everything that precedes the failure, and reserve the amounts so that it stays true. The last
 * unit finds the failure again, and now it is final. A confirming attempt never books: if the
 * failure has gone, it is aborted too.
 *
 * A post or void that names no accounts may refer to a pending transfer in any unit, so no unit can
 * refuse it alone. Its confirming attempt, a search, visits all units. Each locks both ids until
 * the last unit has answered, and then records the id of the post or void as failed.
 */
import { TransferWord } from './layout.ts';
import { resolves } from './row-kind.ts';
import { TransferStatus } from './status.ts';
import { isHighHalfMax, isZero } from './u128.ts';

const S = TransferStatus;
/**
 * Bit position of the refusing unit in a packed refusal that other units must still confirm: bits 0
 * to 7 are the status, 8 to 18 the unit, and the rest the transfer's index in its linked chain.
 */
const UNIT_SHIFT = 8;
const MEMBER_SHIFT = 19;
/**
 * Tag in the high bits of a status, which marks a refusal that is not final until the transfer's
 * other units (shards) have checked their rules. When the transfer is sent again for that check,
 * its index in its linked chain replaces the tag.
 */
const AS_STATUS = 0x800;

/**
 * Each refusal's precedence: the lower the rank, the earlier its rule is checked. TransferStatus
 * lists the statuses in that order. Odd ranks are left free, so that a refusal can be ranked
 * between two others.
 */
const RANKS = new Map<number, number>(Object.values(S).map((status, i) => [status, 2 * i]));
const rank = (status: number): number => RANKS.get(status)!;

/**
 * A transfer's rules are checked in a fixed order, and a rule's position is its rank. These are the
 * ranks of the last rule in each group: timestamp, flags and id range (`head`), duplicate id, other
 * fields, missing accounts, and closed or frozen accounts.
 */
export const RuleRank = {
  head: rank(S.id_must_not_be_int_max),
  id: rank(S.id_already_failed),
  /** The last rule that needs only the transfer's record and id, and no account. */
  fields: rank(S.code_must_not_be_zero),
  accounts: rank(S.credit_account_not_found),
  /**
   * The last rule that can be checked without knowing the final amount of a transfer that is capped
   * at a balance.
   */
  closed: rank(S.credit_account_blocked),
} as const;
RANKS.set(S.crossing_chain_unsupported, RuleRank.head);
RANKS.set(S.spread_account_must_not_balance_or_close, RuleRank.fields);

/**
 * Returns the internal status for a refusal that `unit` found, but that is not final until the
 * transfer's other units have checked their rules.
 */
export function provisionalStatus(unit: number, status: number): number {
  return (AS_STATUS << MEMBER_SHIFT) | (unit << UNIT_SHIFT) | status;
}

/**
 * Whether a status is a refusal that is not final until the transfer's other units have checked
 * their rules.
 */
export function isProvisional(status: number): boolean {
  return status >>> MEMBER_SHIFT === AS_STATUS;
}

/**
 * Packs a refusal that is not final yet (`status`) with the refused transfer's index in its linked
 * chain. The chain is sent again with this word, so that its other units check for a refusal of
 * higher precedence.
 */
export function provisionalOf(status: number, member: number): number {
  return ((member << MEMBER_SHIFT) | (status & ((1 << MEMBER_SHIFT) - 1))) >>> 0;
}

export function refusedMember(provisional: number): number {
  return provisional >>> MEMBER_SHIFT;
}

export function refusingUnit(provisional: number): number {
  return (provisional & ((1 << MEMBER_SHIFT) - 1)) >>> UNIT_SHIFT;
}

export function refusedStatus(provisional: number): number {
  return provisional & ((1 << UNIT_SHIFT) - 1);
}

/**
 * Returns the position (rank) of the refusal `status` in the order in which the rules are checked
 * for the transfer at `at`. If two units (shards) refuse it, the client gets the lower rank.
 * `isHome`: the debit account's unit found this refusal.
 */
export function rankOf(status: number, record: Uint32Array, at: number, isHome: boolean): number {
  const own = RANKS.get(status) ?? RuleRank.head;
  const closed = rank(S.debit_account_already_closed);
  if (!resolves(record, at) || own <= RuleRank.fields || own >= closed) return own;
  if (lacksAccounts(record, at)) return RuleRank.fields;
  // Both units of a cross-unit pending transfer check its post or void, and the debit unit's
  // refusals take precedence.
  return isHome ? own : closed - 1;
}

/**
 * Whether the post or void at `at` lacks usable account ids. The server that takes the request
 * fills them in from the pending transfer, so this means that it could not find that transfer.
 */
export function lacksAccounts(record: Uint32Array, at: number): boolean {
  const debit = at + TransferWord.debitAccountId;
  const isReserved = isZero(record, debit) || isHighHalfMax(record, debit);
  return isReserved || isZero(record, at + TransferWord.creditAccountId);
}

/**
 * Whether the record is a post or void that leaves an account id 0, to inherit it from its pending
 * transfer.
 */
export function omitsAccount(record: Uint32Array, at: number): boolean {
  const { debitAccountId, creditAccountId } = TransferWord;
  if (!resolves(record, at)) return false;
  return isZero(record, at + debitAccountId) || isZero(record, at + creditAccountId);
}

/**
 * Whether `status` is "pending transfer not found" for a post or void that omits an account id. The
 * pending transfer could then be in any unit (shard), so all must be searched before the refusal is
 * final.
 */
export function isSearch(status: number, record: Uint32Array, at: number): boolean {
  return status === S.pending_transfer_not_found && omitsAccount(record, at);
}
