import { formatId, type NewAccount } from '../../client/index.ts';
import { BORROWER_FLAGS, BorrowerCode, TransferCode } from '../basics/chart.ts';
import { createUnlessTaken } from '../basics/create-accounts.ts';
import { formatDay } from '../basics/dates.ts';
import { bookOnce } from '../basics/derived-id.ts';
import { BankError } from '../basics/error.ts';
import { guardEntry } from '../control-records/entries.ts';
import { assertOpen } from '../customers/closed.ts';
import {
  assertParty,
  createCurrent,
  currentIdsOf,
  findCurrent,
  idsTaken,
  principalIdsOf,
} from '../customers/current.ts';
import { businessDay } from '../institution/calendar.ts';
import type { BankState, Institution } from '../institution/institution.ts';
import { allowNumberedLoans } from '../institution/version.ts';
import { DUE_DATE_MAX, type Pricing } from '../interest/accrual.ts';
import { RATE_MAX, type Terms, termsOn } from '../interest/terms.ts';
import { type ContractData, type LoanContract, needsGuard } from './contract.ts';
import { findGrant } from './limit.ts';
import { assertAmount, assertNumber, Loan } from './loan.ts';

export interface NewLoan extends Omit<Pricing, 'instalments' | 'overrides' | 'hasZeroFloor'> {
  readonly party: bigint;
  /** The credit limit: the most principal that the borrower may owe, in minor units. */
  readonly limit: bigint;
  /** The loan's number, 0 to 999, unique among the borrower's loans. @default 0 */
  readonly number?: number;
}

/**
 * The extra input for opening an instalment loan, compared with a credit line: its repayment
 * agreement in stored form, and a check that a repeated call has the same one.
 */
export interface StoredAgreement {
  /** The packed agreement, stored as user data of the loan's account for undrawn credit. */
  readonly userData: ContractData;
  /** Throws `loan_differs` unless an existing loan has the same agreement. */
  readonly assertSame: (existing: Loan) => Promise<void>;
}

/** Opens a credit line. Idempotent, also on a later day: a repeat completes an interrupted call. */
export async function openLoan(
  institution: Institution,
  { party, limit, product, margin, dueDate, number = 0 }: NewLoan,
): Promise<{ loan: Loan; isNew: boolean }> {
  const wanted = { party, limit, product, margin, dueDate, number };
  const present = await institution.present();
  assertLine(institution, present, wanted);
  return openContract(institution, present, wanted);
}

/** Throws unless a credit line can be opened on these terms. */
export function assertLine(
  institution: Institution,
  present: BankState,
  wanted: Required<NewLoan>,
): void {
  const { product, dueDate } = wanted;
  assertValid(wanted);
  if (!Number.isInteger(dueDate) || dueDate < 1 || dueDate > DUE_DATE_MAX)
    throw new BankError('bad_input', `due day: must be 1 to ${DUE_DATE_MAX}`);
  const { from } = termsToOpenWith(institution, present, product);
  const coming = present.terms.filter((one) => one.product === product && one.from >= from);
  if (coming.some(({ dayCount }) => dayCount === 'MONTH/12'))
    throw new BankError(
      'bad_input',
      `product: ${product} counts by MONTH/12, which needs instalments; give a schedule, or take another product`,
    );
}

/**
 * Returns the product's terms for a loan or deposit opened now, or throws `product_unknown`. It
 * uses the clock's date, even if earlier days are not closed.
 */
export function termsToOpenWith(
  institution: Institution,
  present: BankState,
  product: number,
  kind: 'loan' | 'deposit' = 'loan',
): Terms {
  const date = businessDay(institution, present.today);
  const terms = termsOn(present.terms, product, date);
  if (terms !== undefined) {
    const own = terms.deposit === undefined ? 'loan' : 'deposit';
    if (own === kind) return terms;
    throw new BankError(
      'product_unknown',
      `product: ${product} is for ${own}s; take one for ${kind}s`,
    );
  }
  throw new BankError(
    'product_unknown',
    `product: ${product} has no terms on ${formatDay(date)}; add some with 'evenkeel bank open'`,
  );
}

/** Creates a loan's accounts and grants its limit, for both kinds of loans. Idempotent. */
export async function openContract(
  institution: Institution,
  { today }: BankState,
  wanted: Required<NewLoan> & Pricing,
  agreed?: StoredAgreement,
): Promise<{ loan: Loan; isNew: boolean }> {
  assertValid(wanted);
  const { party, limit, number, ...pricing } = wanted;
  assertOpen('borrower', await findCurrent(institution, party));
  // Stored ids derive from the name "the guard", so it must never change.
  if (number > 0) await allowNumberedLoans(institution);
  else if (needsGuard(wanted))
    await institution.controlRecords.enter(0, 'the guard', [guardEntry(today)]);
  const contract = { ...pricing, firstDay: today, ...(number > 0 && { number }) };
  const existing = await findSame(institution, party, contract, agreed);
  const granted = existing === null ? undefined : (await findGrant(existing))?.amount;
  if (granted !== undefined) {
    if (granted !== limit) throw differs(party, agreed ? 'principal' : 'limit');
    return { loan: existing!, isNew: false };
  }
  const create = number === 0 ? createAccounts : createNumbered;
  const loan = existing ?? (await create(institution, party, contract, agreed));
  // Check again, because closing the current account may have begun before the loan's accounts
  // existed.
  assertOpen('borrower', await findCurrent(institution, party));
  const { once, granting } = grantOf(loan, limit);
  const booked = await bookOnce(institution, once, granting);
  if (booked === 'differs') throw differs(party, agreed ? 'principal' : 'limit');
  return { loan, isNew: booked === 'created' };
}

/**
 * Returns a new loan's accounts, including the borrower's current account, for creating them
 * atomically.
 */
export function loanAccounts(loan: Loan, agreed?: ContractData): NewAccount[] {
  const { institution } = loan;
  const names = ['principal', 'current', 'interestDue', 'feesDue', 'undrawn'] as const;
  return names.map((name) => ({
    id: loan.account(name),
    ledger: institution.ledger.number,
    code: BorrowerCode[name],
    flags: BORROWER_FLAGS[name],
    ...(name === 'principal' && loan.userData),
    ...(name === 'undrawn' && agreed),
  }));
}

/**
 * Returns the transfer that grants a loan's initial limit, and its idempotency key (`once`). Stored
 * ids derive from that key, so never change its name.
 */
export function grantOf(loan: Loan, limit: bigint) {
  const granting = loan.transfer(
    TransferCode.limit,
    loan.institution.own('granted'),
    loan.account('undrawn'),
    limit,
  );
  const once = {
    day: loan.openedOn,
    name: `the limit of account ${loan.account('undrawn')}`,
    account: loan.account('undrawn'),
  };
  return { once, granting };
}

function assertValid({ party, limit, margin, number }: Required<NewLoan>): void {
  assertNumber(number);
  assertAmount('limit', limit);
  assertParty('borrower', party);
  if (!Number.isInteger(margin) || Math.abs(margin) > RATE_MAX)
    throw new BankError('bad_input', 'margin: must be -1000% to 1000%');
}

/**
 * Creates the accounts of a borrower's default credit line (loan number 0), under fallback ids if
 * the usual ones are taken. Returns the loan as stored, which an earlier call may have opened.
 */
async function createAccounts(
  institution: Institution,
  party: bigint,
  contract: LoanContract,
): Promise<Loan> {
  for (const [i, principalId] of principalIdsOf(institution, party).entries()) {
    const loan = new Loan(institution, party, contract, principalId);
    const [what, isSpare] = ["the borrower's accounts", i > 0];
    if (await createUnlessTaken(institution.client, what, loanAccounts(loan), { isSpare }))
      return loan;
    const existing = await findSame(institution, party, contract);
    if (existing !== null) return existing;
    // The customer may already have a current account.
    const currentId = loan.account('current');
    if ((await findCurrent(institution, party))?.id !== currentId) continue;
    if (await createUnlessTaken(institution.client, what, ownAccountsOf(loan), { isSpare }))
      return loan;
    return (await findSame(institution, party, contract)) ?? idsTaken(party);
  }
  return idsTaken(party);
}

async function createNumbered(
  institution: Institution,
  party: bigint,
  wanted: LoanContract,
  agreed?: StoredAgreement,
): Promise<Loan> {
  const currentId =
    (await findCurrent(institution, party))?.id ?? (await createCurrent(institution, party));
  const hasSpareCurrent = currentId !== currentIdsOf(institution, party)[0];
  const accounts = ownAccountsOf(
    new Loan(institution, party, { ...wanted, hasSpareCurrent }),
    agreed?.userData,
  );
  await createUnlessTaken(institution.client, "the borrower's accounts", accounts, {
    isSpare: true,
  });
  // Read the loan back. If it already existed, the ledger has compared only its first account, and
  // the agreement is on another.
  return (await findSame(institution, party, wanted, agreed)) ?? idsTaken(party);
}

export function ownAccountsOf(loan: Loan, agreed?: ContractData): NewAccount[] {
  return loanAccounts(loan, agreed).filter(({ code }) => code !== BorrowerCode.current);
}

/**
 * Returns the borrower's existing loan with the requested number, or null. Throws `loan_differs` if
 * it has other terms.
 */
async function findSame(
  institution: Institution,
  party: bigint,
  wanted: LoanContract,
  agreed?: StoredAgreement,
): Promise<Loan | null> {
  const existing = await Loan.find(institution, party, wanted.number);
  if (existing === null) return null;
  const [was, is] = [existing.contract.instalments, wanted.instalments];
  if ((was === undefined) !== (is === undefined)) throw differs(party, 'count');
  if (was?.isFixed !== is?.isFixed) throw differs(party, 'rate');
  const names = { product: 'product', margin: is?.isFixed ? 'rate' : 'margin', dueDate: 'due day' };
  const field = (['product', 'margin', 'dueDate'] as const).find(
    (one) => existing.contract[one] !== wanted[one],
  );
  if (field !== undefined) throw differs(party, names[field]);
  await agreed?.assertSame(existing);
  return existing;
}

export function differs(party: bigint, field: string): BankError {
  return new BankError(
    'loan_differs',
    `${field}: the loan of borrower ${formatId(party)} was opened with a different value; ${field === 'limit' ? "'evenkeel loan limit' changes it" : "'evenkeel loan show' shows it"}`,
  );
}
