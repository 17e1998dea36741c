// The command, camt.053 and the console share these rules for the accounts on a statement.

import { BorrowerCode, IdEnd, OwnCode } from './bank/codes.ts';
import { bankCodeOf, SPREAD_PARTY } from './bank/ids.ts';

const [CASH, CURRENT, DEPOSIT]: number[] = [OwnCode.cash, BorrowerCode.current, IdEnd.deposit];
/** The id of every limit account ends with these 32 bits. Books rest on both numbers. */
export const LIMIT_WORD = 0xba4d_0001;
const LIMIT_MARK = BigInt(LIMIT_WORD);
const LIMIT_HASH = 0x9e37_79b9_7f4a_7c15n;

/**
 * Gives the id for the account that lends `accountId` its overdraft limit. It has the same party.
 * Statements leave the transfers between the two out of their lines and balances, and show the limit.
 */
export function limitAccountId(accountId: bigint): bigint {
  const hashed = BigInt.asUintN(64, accountId * LIMIT_HASH) >> 32n;
  return ((accountId >> 64n) << 64n) | (hashed << 32n) | LIMIT_MARK;
}

export function isLimitId(id: bigint): boolean {
  return BigInt.asUintN(32, id) === LIMIT_MARK;
}

/** True if the id alone shows that the account is the bank's: a spread one, a loan's, or a limit. */
export function isBanksOwn(id: bigint, ledger: number): boolean {
  return (
    id >> 64n === SPREAD_PARTY ||
    isLimitId(id) ||
    ![null, CURRENT, DEPOSIT].includes(bankCodeOf(id, ledger))
  );
}

/** One of the two accounts of a transfer. */
export interface Side {
  readonly id: bigint;
  /** Its IBANs and account numbers. */
  readonly names: readonly string[];
}

/** An account without a name may as well be one through which the bank settles with others. */
export function isCustomers({ id, names }: Side, ledger: number): boolean {
  return !isBanksOwn(id, ledger) && (names.length > 0 || bankCodeOf(id, ledger) !== null);
}

/**
 * Tells who a note's party is on the holder's statement, since both accounts see the same note.
 * `partyAccount` has the form in which names are stored. Gives null if the party is neither.
 */
export function roleOfParty(
  { ledger, isCredit, partyAccount }: { ledger: number; isCredit: boolean; partyAccount: string },
  holder: Side,
  other: Side,
): 'holder' | 'other' | null {
  if (holder.names.includes(partyAccount)) return 'holder';
  // All transfers of a loan's order have its note, but only those with cash reach a third person.
  const isInternal = ({ id }: Side) =>
    ![null, CASH, CURRENT, DEPOSIT].includes(bankCodeOf(id, ledger));
  if (isInternal(holder) || isInternal(other)) return null;
  const isSomeoneElse =
    other.names.includes(partyAccount) || (partyAccount !== '' && holder.names.length > 0);
  // A customer who pays names the payee.
  const isPayee = isCredit && isCustomers(other, ledger) && !isBanksOwn(holder.id, ledger);
  return isPayee && !isSomeoneElse ? 'holder' : 'other';
}
