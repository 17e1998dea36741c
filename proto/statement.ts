// Rules for the accounts on a bank statement, shared by the command, camt.053 reports and the
// console.

import { BorrowerCode, IdEnd, OwnCode } from './bank/codes.ts';
import { bankCodeOf, SPREAD_PARTY } from './bank/ids.ts';

const [CASH, CURRENT, DEPOSIT]: number[] = [OwnCode.cash, BorrowerCode.current, IdEnd.deposit];
/**
 * The low 32 bits of the id of every overdraft limit account. Stored ids depend on this and on
 * LIMIT_HASH, so neither may change.
 */
export const LIMIT_WORD = 0xba4d_0001;
const LIMIT_MARK = BigInt(LIMIT_WORD);
const LIMIT_HASH = 0x9e37_79b9_7f4a_7c15n;

/**
 * Returns the id of the account that lends `accountId` its overdraft limit. Its high 64 bits (the
 * party) are the same, so it lives in the same unit. Statements leave the transfers between the two
 * out of their lines and balances, and show the limit instead.
 */
export function limitAccountId(accountId: bigint): bigint {
  const hashed = BigInt.asUintN(64, accountId * LIMIT_HASH) >> 32n;
  return ((accountId >> 64n) << 64n) | (hashed << 32n) | LIMIT_MARK;
}

type Posted = Readonly<Record<'debitsPosted' | 'creditsPosted', bigint>>;

/**
 * Splits an account's posted credit balance into the customer's own `balance`, which is negative
 * while the account is overdrawn, and the overdraft `limit`. `lender` has the balances of the
 * account `limitAccountId(account)` at the same moment, if that exists.
 */
export function ownBalanceOf(
  account: Posted,
  lender: (Posted & { readonly creditsPending: bigint }) | undefined,
): { balance: bigint; limit: bigint } {
  const lent = lender === undefined ? 0n : lender.debitsPosted - lender.creditsPosted;
  // A cut of the limit is pending while the account is blocked for debits.
  const limit = lent - (lender?.creditsPending ?? 0n);
  return { balance: account.creditsPosted - account.debitsPosted - lent, limit };
}

/** Whether the id has the form of an overdraft limit account's. */
export function isLimitId(id: bigint): boolean {
  return BigInt.asUintN(32, id) === LIMIT_MARK;
}

/**
 * Whether the id alone shows that this is one of the bank's internal accounts: a spread (sharded)
 * account, a loan's account, or an overdraft limit account.
 */
export function isBankOwned(id: bigint, ledger: number): boolean {
  return (
    id >> 64n === SPREAD_PARTY ||
    isLimitId(id) ||
    ![null, CURRENT, DEPOSIT].includes(bankCodeOf(id, ledger))
  );
}

/** One of the two accounts of a transfer. */
export interface StatementSide {
  readonly id: bigint;
  /** The account's IBANs and account numbers. */
  readonly names: readonly string[];
}

/**
 * Whether the account is known to be a customer's: it is not internal, and has an IBAN, an account
 * number or an id in the bank's format. Any other may be one through which the bank settles with
 * other banks.
 */
export function isCustomers({ id, names }: StatementSide, ledger: number): boolean {
  return !isBankOwned(id, ledger) && (names.length > 0 || bankCodeOf(id, ledger) !== null);
}

/**
 * Returns whom the party in a transfer's note describes, for the statement of `holder`: the holder,
 * the other side, or null for neither. Both accounts see the same note, so this must be inferred.
 * `partyAccount` must be normalized like the stored names.
 */
export function roleOfParty(
  { ledger, isCredit, partyAccount }: { ledger: number; isCredit: boolean; partyAccount: string },
  holder: StatementSide,
  other: StatementSide,
): 'holder' | 'other' | null {
  if (holder.names.includes(partyAccount)) return 'holder';
  // All transfers of a loan order carry its note, but only those with cash involve a third party.
  const isInternal = ({ id }: StatementSide) =>
    ![null, CASH, CURRENT, DEPOSIT].includes(bankCodeOf(id, ledger));
  if (isInternal(holder) || isInternal(other)) return null;
  const isSomeoneElse =
    other.names.includes(partyAccount) || (partyAccount !== '' && holder.names.length > 0);
  // A customer who pays names the payee.
  const isPayee = isCredit && isCustomers(other, ledger) && !isBankOwned(holder.id, ledger);
  return isPayee && !isSomeoneElse ? 'holder' : 'other';
}
