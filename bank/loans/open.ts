import { formatId, type NewAccount } from '../../client/index.ts';
import { BORROWER_FLAGS, BorrowerCode, TransferCode } from '../basics/chart.ts';
import { createUnlessTaken } from '../basics/create-accounts.ts';
import { formatDay } from '../basics/dates.ts';
import { bookOnce } from '../basics/derived-id.ts';
import { BankError } from '../basics/error.ts';
import { guardEntry } from '../diary/entries.ts';
import { businessDay } from '../institution/calendar.ts';
import type { Institution } from '../institution/institution.ts';
import { DUE_DATE_MAX, type Pricing } from '../interest/accrual.ts';
import { RATE_MAX, termsOn } from '../interest/terms.ts';
import { findGrant } from './limit.ts';
import { assertAmount, type Contract, Loan, needsGuard, principalIdsOf } from './loan.ts';

export interface NewLoan extends Pricing {
  readonly party: bigint;
  /** The borrower may owe this much principal. */
  readonly limit: bigint;
}

/** Higher parties belong to the ledger itself. */
const PARTY_MAX = 2n ** 64n - 3n;

/** A repeated call changes nothing, also on a later day, and completes a call that broke off. */
export async function openLoan(
  institution: Institution,
  asked: NewLoan,
): Promise<{ loan: Loan; isNew: boolean }> {
  const { party, limit, product, margin, dueDate } = asked;
  assertValid(asked);
  const present = await institution.present();
  // The loan counts from the date on the clock, also while earlier ones are not closed.
  const date = businessDay(institution, present.today);
  if (termsOn(present.terms, product, date) === undefined)
    throw new BankError(
      'product_unknown',
      `product: ${product} has no terms on ${formatDay(date)}; add some with 'evenkeel bank open'`,
    );
  if (needsGuard(asked)) await institution.diary.enter(0, 'the guard', [guardEntry(present.today)]);
  const contract = { product, margin, dueDate, firstDay: present.today };
  const known = await findSame(institution, party, contract);
  const granted = known === null ? undefined : (await findGrant(known))?.amount;
  if (granted !== undefined) {
    if (granted !== limit) throw differs(party, 'limit');
    return { loan: known!, isNew: false };
  }
  const loan = known ?? (await createAccounts(institution, party, contract));
  const { once, granting } = grantOf(loan, limit);
  const booked = await bookOnce(institution, once, granting);
  if (booked === 'differs') throw differs(party, 'limit');
  return { loan, isNew: booked === 'created' };
}

/** A loan's accounts are created as one chain. */
export function accountsOf(loan: Loan): NewAccount[] {
  const { institution } = loan;
  const names = ['principal', 'current', 'interestDue', 'feesDue', 'undrawn'] as const;
  return names.map((name) => ({
    id: loan.account(name),
    ledger: institution.ledger.number,
    code: BorrowerCode[name],
    flags: BORROWER_FLAGS[name],
    ...(name === 'principal' && loan.userData),
  }));
}

/** Gives the transfer that grants the limit, and what its id is derived from. */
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

function assertValid({ party, limit, margin, dueDate }: NewLoan): void {
  assertAmount('limit', limit);
  if (party < 1n || party > PARTY_MAX)
    throw new BankError('bad_input', 'borrower: must be a party, 1 to 2^64-3');
  if (!Number.isInteger(margin) || Math.abs(margin) > RATE_MAX)
    throw new BankError('bad_input', 'margin: must be -1000% to 1000%');
  if (!Number.isInteger(dueDate) || dueDate < 1 || dueDate > DUE_DATE_MAX)
    throw new BankError('bad_input', `due day: must be 1 to ${DUE_DATE_MAX}`);
}

/** Gives the loan as the books have it, which may be from an earlier day. */
async function createAccounts(
  institution: Institution,
  party: bigint,
  contract: Contract,
): Promise<Loan> {
  for (const [i, principalId] of principalIdsOf(institution, party).entries()) {
    const loan = new Loan(institution, party, contract, principalId);
    const [what, isSpare] = ["the borrower's accounts", i > 0];
    if (await createUnlessTaken(institution.client, what, accountsOf(loan), { isSpare }))
      return loan;
    const known = await findSame(institution, party, contract);
    if (known !== null) return known;
  }
  throw new BankError(
    'ids_taken',
    `borrower: the ids of the accounts of ${formatId(party)} are taken; use another party`,
  );
}

/** Throws `loan_differs` if the borrower has a loan with another pricing. */
async function findSame(
  institution: Institution,
  party: bigint,
  asked: Pricing,
): Promise<Loan | null> {
  const known = await Loan.find(institution, party);
  if (known === null) return null;
  const field = (['product', 'margin', 'dueDate'] as const).find(
    (one) => known.contract[one] !== asked[one],
  );
  if (field !== undefined) throw differs(party, field === 'dueDate' ? 'due day' : field);
  return known;
}

function differs(party: bigint, field: string): BankError {
  return new BankError(
    'loan_differs',
    `${field}: the loan of borrower ${formatId(party)} was opened with a different value; ${field === 'limit' ? "'evenkeel loan limit' changes it" : "'evenkeel loan show' shows it"}`,
  );
}
