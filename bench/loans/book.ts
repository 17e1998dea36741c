import { derivedId } from '../../bank/basics/derived-id.ts';
import { type Agreement, type Day, type Institution, Loan } from '../../bank/index.ts';
import { userDataOfAgreement } from '../../bank/instalments/agreement.ts';
import { userDataOfEvent } from '../../bank/instalments/events.ts';
import { transfersOfDraw } from '../../bank/loans/draw.ts';
import { grantOf, loanAccounts } from '../../bank/loans/open.ts';
import { firstIdOfVersion, type LoanVersion, versionRecord } from '../../bank/loans/version.ts';
import { scheduleOf } from '../../bank/schedule/plan.ts';
import { chain, id, type NewTransfer } from '../../client/index.ts';
import { createChains, LOANS_A_REQUEST } from '../day/fill.ts';

export type BenchLoanKind = 'lines' | 'instalments';

/** Number of days of the month on which loans fall due: the 1st to the 28th. */
export const DATES = 28;
const TERMS = [12, 24, 36, 60, 120, 240, 360];
const MARGINS = 61;
const MARGIN_STEP = 500;
const PRINCIPAL_MIN = 10_000_000n;
/**
 * One borrower in 20 spends the loan at once and then pays in far too little, and so falls into
 * arrears.
 */
const LATE_EVERY = 20;
const PART_PAYMENT = 10_000n;
/** Transfer code of the borrowers' payments. It has no meaning to the bank library. */
const PAYMENT_CODE = 100;

/**
 * Returns the `perDate` loans that fall due on one day of the month; `date` 0 is the 1st. All loans
 * are paid out on the 28th of the first month.
 */
export function loansOfDate(
  institution: Institution,
  kind: BenchLoanKind,
  perDate: number,
  date: number,
): Loan[] {
  const [start, firstDay] = [institution.firstDay + date, institution.firstDay + DATES - 1];
  return Array.from({ length: perDate }, (_, i) => {
    const borrower = i * DATES + date;
    const pricing = { product: 1, margin: (borrower % MARGINS) * MARGIN_STEP, firstDay };
    const count = TERMS[i % TERMS.length]!;
    const timing = { start, count, every: 1, step: 'months' } as const;
    const instalments = { ...timing, dayCount: 'ACT/360', isFixed: false } as const;
    const own = kind === 'lines' ? { dueDate: date + 1 } : { dueDate: 0, number: 1, instalments };
    return new Loan(institution, BigInt(borrower + 1), { ...pricing, ...own });
  });
}

export function lateAmong(loans: readonly Loan[]): Loan[] {
  return loans.filter(({ party }) => Math.floor(Number(party - 1n) / DATES) % LATE_EVERY === 1);
}

/**
 * Opens the loans and pays them out, booking the same records as the bank library but in large
 * batches. `report` gets the number of loans done so far.
 */
export async function lend(
  institution: Institution,
  loans: readonly Loan[],
  report: (loans: number) => void,
): Promise<void> {
  const { client } = institution;
  for (let first = 0; first < loans.length; first += LOANS_A_REQUEST) {
    const some = loans.slice(first, first + LOANS_A_REQUEST);
    await createChains(
      some.map((loan) => chain(loanAccounts(loan, agreedOf(loan)))),
      (accounts) => client.createAccounts(accounts),
    );
    await bookChains(institution, some.flatMap(firstChainsOf));
    report(first + some.length);
  }
  await bookChains(
    institution,
    lateAmong(loans).map((loan) => [paidIn(loan, -principalOf(loan))]),
  );
}

export async function payInPart(institution: Institution, loans: readonly Loan[]): Promise<void> {
  await bookChains(
    institution,
    loans.map((loan) => [paidIn(loan, PART_PAYMENT)]),
  );
}

export function paidIn(loan: Loan, amount: bigint): NewTransfer {
  return loan.transfer(PAYMENT_CODE, loan.institution.own('cash'), loan.account('current'), amount);
}

async function bookChains({ client }: Institution, chains: NewTransfer[][]): Promise<void> {
  for (let first = 0; first < chains.length; first += LOANS_A_REQUEST) {
    const some = chains.slice(first, first + LOANS_A_REQUEST).map((one) => chain(one));
    await createChains(some, (transfers) => client.createTransfers(transfers));
  }
}

function principalOf({ party }: Loan): bigint {
  return PRINCIPAL_MIN + ((party * 7_919n) % PRINCIPAL_MIN);
}

function agreedOf({ contract: { instalments } }: Loan) {
  if (instalments === undefined) return undefined;
  const agreement: Agreement = {
    ...scheduleOf(instalments, instalments.start),
    dayCount: instalments.dayCount,
    rounding: 'carry',
    repayment: ['fees', 'interest', 'principal'],
    early: 'next',
  };
  return userDataOfAgreement(agreement);
}

function firstChainsOf(loan: Loan): NewTransfer[][] {
  const amount = principalOf(loan);
  const { once, granting } = grantOf(loan, amount);
  const draw = transfersOfDraw(loan, { id: id(), amount });
  if (loan.contract.instalments !== undefined) draw.splice(1, 0, markOfDraw(loan, amount));
  return [[{ ...granting, id: derivedId(once.day, once.name, 0) }], draw];
}

function markOfDraw(loan: Loan, amount: bigint): NewTransfer {
  const day: Day = loan.openedOn;
  const version = { number: 0, undrawn: { id: loan.account('undrawn') } } as LoanVersion;
  const step = userDataOfEvent({ kind: 'draw', day, amount, bookedOn: day });
  return { ...versionRecord(loan, version), ...step, id: firstIdOfVersion(loan, version) };
}
