import { BorrowerCode, hasBankId, LOAN_NUMBER_MAX } from '../../bank/basics/chart.ts';
import { BankError, type Institution, Loan, loansOf } from '../../bank/index.ts';
import { formatId } from '../../client/index.ts';
import { MisuseError } from '../../tools/terminal/exit.ts';
import { parseWhole } from '../../tools/terminal/parse.ts';
import { type AccountArg, accountIdOf, parseAccount } from '../ledger/account-arg.ts';
import type { InstitutionFlags } from './institutions.ts';

export interface LoanFlags extends InstitutionFlags {
  readonly loan?: string;
}

/** Reads a party number, or a name of the borrower's current account. */
export function parseBorrower(text: string, field = 'borrower'): AccountArg {
  return parseAccount(field, text, 2n ** 64n - 1n);
}

/** `code` is that of the refusal if a name is another kind of account's. */
export async function partyOf(
  { client, ledger }: Institution,
  arg: AccountArg,
  code: BankError['code'] = 'loan_unknown',
): Promise<bigint> {
  const id = await accountIdOf(client, arg, ledger.number, (named) => named >> 64n === arg.id);
  if (arg.id !== null) return arg.id;
  if (hasBankId(id, ledger.number, BorrowerCode.current)) return id >> 64n;
  throw new BankError(
    code,
    `${arg.field}: ${arg.name} is the name of account ${formatId(id)}, which is no ${arg.field}'s current account; give the party number`,
  );
}

export function loanNumberOf({ loan }: LoanFlags): number | undefined {
  return loan === undefined ? undefined : parseWhole('--loan', loan, LOAN_NUMBER_MAX);
}

/** Without a number this gives loan 0, or else the borrower's only loan. */
export async function loanOf(
  institution: Institution,
  party: bigint,
  number: number | undefined,
): Promise<Loan> {
  if (number !== undefined) return Loan.load(institution, party, number);
  const first = await Loan.find(institution, party);
  if (first !== null) return first;
  const all = await loansOf(institution, party);
  if (all.length < 2) return all[0] ?? Loan.load(institution, party);
  const numbers = all.map((loan) => loan.number).join(', ');
  throw new MisuseError(
    `--loan is missing: borrower ${party} has the loans ${numbers}; 'evenkeel loan list ${party}' shows them`,
  );
}

export function loanName({ party, number }: Pick<Loan, 'party' | 'number'>): string {
  return `${number === 0 ? '' : `loan ${number} of `}borrower ${party}`;
}
