import { BorrowerCode, hasBankId, LOAN_NUMBER_MAX } from '../../bank/basics/chart.ts';
import { BankError, type Institution, Loan, loansOf } from '../../bank/index.ts';
import { formatId } from '../../client/index.ts';
import { MisuseError } from '../../tools/terminal/exit.ts';
import { parseWhole } from '../../tools/terminal/parse.ts';
import { type AccountArg, accountIdOf, parseAccount } from '../ledger/account-arg.ts';
import { forInstitution, type InstitutionFlags, idFields } from './institutions.ts';

export interface LoanFlags extends InstitutionFlags {
  readonly loan?: string;
}

/**
 * Parses a customer argument: a 64-bit party (customer) number, or a name of the customer's current
 * account, such as its IBAN.
 */
export function parseBorrower(text: string, field = 'borrower'): AccountArg {
  return parseAccount(field, text, 2n ** 64n - 1n);
}

/**
 * Resolves a customer argument to its party (customer) number. Throws a `BankError` with `code` if
 * a name belongs to an account that is not a customer's current account.
 */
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
    `${arg.field}: ${arg.name} is the name of account ${formatId(id)}, which is not a ${arg.field}'s current account; give the party number`,
  );
}

export function loanFlagOf({ loan }: LoanFlags): number | undefined {
  return loan === undefined ? undefined : parseWhole('--loan', loan, LOAN_NUMBER_MAX);
}

/**
 * Loads a borrower's loan by number. Without a number it takes loan 0, or else the only loan, and
 * throws `MisuseError` if there are several.
 */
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

/** Calls `use` with the institution and the party number of a customer argument named `field`. */
export function withBorrower(
  text: string,
  flags: InstitutionFlags,
  use: (institution: Institution, party: bigint) => Promise<void>,
  field = 'borrower',
): Promise<void> {
  const arg = parseBorrower(text, field);
  return forInstitution(flags, async (institution) => {
    await use(institution, await partyOf(institution, arg));
  });
}

/** Returns the fields that identify a loan in a command's JSON output. */
export function loanFields({ institution, party, number }: Loan) {
  return { ...idFields(institution), borrower: party, loan: number };
}
