/**
 * A block is a pending transfer of 0 from the blocked account to a spread account, with the flag
 * `blockingDebit`, `blockingCredit` or both. It stands until it is voided or expires. So it has an
 * id, a timeout and an audit record like any transfer, and never crosses between units. Its void
 * has the same blocking flags, which lets a gateway judge the caller's rights by the record alone.
 *
 * A block with `blockingAmount` stops no side. It reserves its amount instead, whether the account
 * has that much or not, and the account's limit then keeps ordinary debits away from that money.
 */
import { flagsOf, hasAny, hasFlag } from './fields.ts';
import { AccountFlag, RuleVersion, TransferFlag } from './layout.ts';

export const BLOCKING_SIDES = TransferFlag.blockingDebit | TransferFlag.blockingCredit;
export const BLOCKING = BLOCKING_SIDES | TransferFlag.blockingAmount;
export const BLOCKED =
  AccountFlag.debitsBlocked | AccountFlag.creditsBlocked | AccountFlag.amountBlocked;
/** The debit account's limit does not hold for a transfer with one of these flags. */
export const PAST_LIMIT = TransferFlag.overdrawing | TransferFlag.blockingAmount;

/** Nothing is available on an account with one of these flags. */
export const TAKES_NO_DEBITS = AccountFlag.closed | AccountFlag.debitsBlocked;

/** Gives the blocking flags that these rules know. */
export function blockingIn(ruleVersion: number): number {
  if (ruleVersion >= RuleVersion.overdrawing) return BLOCKING;
  return ruleVersion >= RuleVersion.blocks ? BLOCKING_SIDES : 0;
}

/** The transfer record at `at` sets or lifts a block, or is that of a block that has expired. */
export function isBlocking(record: Uint32Array, at = 0): boolean {
  return hasFlag(record, at, BLOCKING);
}

/** Gives the AccountFlag bits that the block of this record causes. */
export function blockedBy(record: Uint32Array): number {
  const flags = flagsOf(record);
  return (
    (hasAny(flags, TransferFlag.blockingDebit) ? AccountFlag.debitsBlocked : 0) |
    (hasAny(flags, TransferFlag.blockingCredit) ? AccountFlag.creditsBlocked : 0) |
    (hasAny(flags, TransferFlag.blockingAmount) ? AccountFlag.amountBlocked : 0)
  );
}
