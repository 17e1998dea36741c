/**
 * Account freezes (blocks). A freeze is a pending transfer of 0 from the frozen account to an
 * account that is sharded over all units, with the flag `blockingDebit`, `blockingCredit` or both.
 * It is in force until it is voided or expires. So it has an id, a timeout and an audit record like
 * any transfer, and never crosses units. Its void carries the same flags, so that the receiving
 * server can authorize the void from the record alone.
 *
 * A freeze with `blockingAmount` stops neither side. It reserves its amount instead, even beyond
 * the balance, and the account's limit then keeps ordinary debits away from that money.
 */
import { flagsOf, hasAny, hasFlag } from './fields.ts';
import { AccountFlag, RuleVersion, TransferFlag } from './layout.ts';

/** The transfer flags that freeze all debits or all credits of an account. */
export const BLOCKING_SIDES = TransferFlag.blockingDebit | TransferFlag.blockingCredit;
/** The transfer flags that make a transfer an account block (freeze), or the void of one. */
export const BLOCKING = BLOCKING_SIDES | TransferFlag.blockingAmount;
/** The account flags that show which kinds of block (freeze) are in force. */
export const BLOCKED =
  AccountFlag.debitsBlocked | AccountFlag.creditsBlocked | AccountFlag.amountBlocked;
/** The transfer flags that exempt a transfer from its debit account's balance limit. */
export const PAST_LIMIT = TransferFlag.overdrawing | TransferFlag.blockingAmount;

/** The account flags that make an account's available balance 0. */
export const TAKES_NO_DEBITS = AccountFlag.closed | AccountFlag.debitsBlocked;

/**
 * Returns the account-freeze flags that transfers may have under this version of the ledger's
 * rules.
 */
export function blockingIn(ruleVersion: number): number {
  if (ruleVersion >= RuleVersion.overdrawing) return BLOCKING;
  return ruleVersion >= RuleVersion.blocks ? BLOCKING_SIDES : 0;
}

/**
 * Whether the transfer record at `at` has a blocking (account freeze) flag: it is a block, or the
 * void or expiry of one.
 */
export function isBlocking(record: Uint32Array, at = 0): boolean {
  return hasFlag(record, at, BLOCKING);
}

/** Returns the AccountFlag bits that a blocking (freezing) transfer sets on its debit account. */
export function blockedBy(record: Uint32Array): number {
  const flags = flagsOf(record);
  return (
    (hasAny(flags, TransferFlag.blockingDebit) ? AccountFlag.debitsBlocked : 0) |
    (hasAny(flags, TransferFlag.blockingCredit) ? AccountFlag.creditsBlocked : 0) |
    (hasAny(flags, TransferFlag.blockingAmount) ? AccountFlag.amountBlocked : 0)
  );
}
