import { isBankOwned, isCustomers, roleOfParty } from '../../client/statement.ts';
import { isIban, normalName } from '../names/name.ts';
import type { LineTransfer } from './line.ts';

export interface StatementParty {
  /**
   * The party's account id, or null if it is hidden because it may be one of the bank's internal
   * accounts.
   */
  readonly accountId: bigint | null;
  /** An IBAN or account number. */
  readonly number: string | null;
  readonly name: string | null;
}

/**
 * What a statement needs to know about a ledger: its accounts' IBANs and account numbers, and
 * whether it is a bank's.
 */
export interface NameDirectory {
  readonly namesOf: (accountId: bigint) => readonly string[];
  readonly isInstitution: boolean;
}

/**
 * Picks the name that statements show from an account's names, given oldest first: the first IBAN,
 * or else the first name.
 */
export function shownName(names: readonly string[]): string | null {
  return names.find(isIban) ?? names[0] ?? null;
}

/**
 * Returns the account holder and the counterparty of a transfer as the holder's statement shows
 * them. `isInternal` is true if both are customers.
 */
export function partiesOf(
  { debitAccountId, creditAccountId, ledger, note }: LineTransfer,
  isCredit: boolean,
  { namesOf, isInstitution }: NameDirectory,
): {
  readonly holder: StatementParty;
  readonly other: StatementParty;
  readonly isInternal: boolean;
} {
  const side = (id: bigint) => ({ id, names: namesOf(id) });
  const holder = side(isCredit ? creditAccountId : debitAccountId);
  const other = side(isCredit ? debitAccountId : creditAccountId);
  const [name, number] = [note?.partyName || null, note?.partyAccount || null];
  const partyAccount = number === null ? '' : (normalName(number) ?? number);
  const role = roleOfParty({ ledger, isCredit, partyAccount }, holder, other);
  // Where customers' accounts have names, an unnamed account may be the bank's.
  const mayBeBanks = !isCustomers(other, ledger) && (isInstitution || holder.names.length > 0);
  const isHidden = isBankOwned(other.id, ledger) || (mayBeBanks && !isBankOwned(holder.id, ledger));
  return {
    holder: {
      accountId: holder.id,
      number: shownName(holder.names),
      name: role === 'holder' ? name : null,
    },
    other: {
      accountId: isHidden ? null : other.id,
      number: (role === 'other' ? number : null) ?? shownName(other.names),
      name: role === 'other' ? name : null,
    },
    isInternal: isCustomers(holder, ledger) && isCustomers(other, ledger),
  };
}
