import { isBanksOwn, isCustomers, roleOfParty } from '../../client/statement.ts';
import { isIban, plainName } from '../names/name.ts';
import type { Booking } from './line.ts';

export interface Party {
  /** Null if the statement must not show it. */
  readonly accountId: bigint | null;
  /** An IBAN or account number. */
  readonly number: string | null;
  readonly name: string | null;
}

/** What a statement knows of the accounts of its ledger. */
export interface Directory {
  readonly namesOf: (accountId: bigint) => readonly string[];
  readonly isInstitution: boolean;
}

/** Of an account's names, oldest first, statements show the first IBAN, or else the first name. */
export function shownName(names: readonly string[]): string | null {
  return names.find(isIban) ?? names[0] ?? null;
}

/** Gives both parties as one side's statement shows them, and whether both are customers. */
export function partiesOf(
  { debitAccountId, creditAccountId, ledger, note }: Booking,
  isCredit: boolean,
  { namesOf, isInstitution }: Directory,
): { readonly holder: Party; readonly other: Party; readonly isInternal: boolean } {
  const side = (id: bigint) => ({ id, names: namesOf(id) });
  const holder = side(isCredit ? creditAccountId : debitAccountId);
  const other = side(isCredit ? debitAccountId : creditAccountId);
  const [name, number] = [note?.partyName || null, note?.partyAccount || null];
  const partyAccount = number === null ? '' : (plainName(number) ?? number);
  const role = roleOfParty({ ledger, isCredit, partyAccount }, holder, other);
  // Where customers' accounts have names, one without may be the bank's.
  const mayBeBanks = !isCustomers(other, ledger) && (isInstitution || holder.names.length > 0);
  const isHidden = isBanksOwn(other.id, ledger) || (mayBeBanks && !isBanksOwn(holder.id, ledger));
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
