import { BorrowerCode, hasBankId } from '../../bank/basics/chart.ts';
import { BankError, type Institution } from '../../bank/index.ts';
import { formatId } from '../../client/index.ts';
import { type AccountArg, accountIdOf, parseAccount } from '../ledger/account-arg.ts';

/** Reads a party number, or a name of the borrower's current account. */
export function parseBorrower(text: string): AccountArg {
  return parseAccount('borrower', text, 2n ** 64n - 1n);
}

export async function partyOf({ client, ledger }: Institution, arg: AccountArg): Promise<bigint> {
  const id = await accountIdOf(client, arg, ledger.number, (named) => named >> 64n === arg.id);
  if (arg.id !== null) return arg.id;
  if (hasBankId(id, ledger.number, BorrowerCode.current)) return id >> 64n;
  throw new BankError(
    'loan_unknown',
    `borrower: ${arg.name} is the name of account ${formatId(id)}, which is no borrower's current account; give the party number`,
  );
}
