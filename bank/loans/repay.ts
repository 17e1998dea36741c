import { formatAmount, type NewTransfer } from '../../client/index.ts';
import { TransferCode } from '../basics/chart.ts';
import { BankError } from '../basics/error.ts';
import type { Present } from '../institution/institution.ts';
import { costOfDays, type Principal, rounded } from '../interest/accrual.ts';
import { allocate, DEBTS, type Debt, termsOn } from '../interest/terms.ts';
import { chargeThrough } from './charge.ts';
import { chargedSoFar } from './charged.ts';
import { type Order, overLimit } from './draw.ts';
import { ACCOUNT_OF_DEBT, assertAmount, type Loan, type LoanBalances } from './loan.ts';
import { unchargedOf } from './uncharged.ts';

export interface Repayment extends Order {
  /** The amount is paid in from the institution's cash first. Without this it must be on the current account. */
  readonly paysIn?: boolean;
}

/** A chain is made anew this often if others pay the same debts between its read and its booking. */
const TRIES_MAX = 16;

/**
 * Charges the interest of all closed days, and then pays the debts in the order of the product's
 * terms. What is left over stays on the current account. The same id again gives the same answer.
 */
export async function repay(loan: Loan, repayment: Repayment): Promise<Record<Debt, bigint>> {
  const { institution } = loan;
  const { id, amount } = repayment;
  await bookAfterCharging(loan, 'the repayment', amount, async (owed, present, principal) => {
    const { terms, today } = present;
    const order = termsOn(terms, loan.contract.product, today)?.repayment ?? DEBTS;
    const interest = owed.interest - (await chargedTooMuch(loan, principal, present));
    const paid = allocate(amount, { ...owed, interest: interest < 0n ? 0n : interest }, order);
    const payments = [
      ...order.map((debt) =>
        loan.transfer(
          TransferCode.payment,
          loan.account('current'),
          loan.account(ACCOUNT_OF_DEBT[debt]),
          paid[debt],
        ),
      ),
      loan.transfer(
        TransferCode.limit,
        institution.own('granted'),
        loan.account('undrawn'),
        paid.principal,
      ),
    ];
    return [
      offerOf(loan, TransferCode.repayment, repayment),
      ...payments.filter((one) => one.amount > 0n).map((one) => ({ ...one, userData128: id })),
    ];
  });
  return paidBy(loan, id);
}

/**
 * Today's corrections have made so much of the charged interest undue, which only a later charge takes
 * off. A repayment that paid it would leave as much more principal to cost interest.
 */
async function chargedTooMuch(
  loan: Loan,
  { movements }: Principal,
  { terms, today }: Present,
): Promise<bigint> {
  const { contract } = loan;
  const parts = movements
    .filter(({ day }) => day === today)
    .reduce(
      (sum, { amount, countsFrom }) =>
        sum + amount * costOfDays(terms, contract, countsFrom, today - 1),
      0n,
    );
  if (parts >= 0n) return 0n;
  const [charged] = await chargedSoFar([loan]);
  const rounding = termsOn(terms, contract.product, today)?.rounding ?? 'carry';
  return -rounded(parts + charged!.carried, rounding).amount;
}

/** This transfer begins a chain with the caller's id, and says what the borrower has offered. */
export function offerOf(
  loan: Loan,
  code: number,
  { id, amount, paysIn = false }: Repayment,
): NewTransfer {
  const payment = loan.transfer(
    code,
    loan.institution.own('cash'),
    loan.account('current'),
    paysIn ? amount : 0n,
  );
  return { ...payment, id, userData128: amount };
}

/**
 * Charges in a request of its own: a charge's id is everybody's, so at the head of a chain somebody
 * else's charge would be taken for the whole chain.
 */
export async function bookAfterCharging(
  loan: Loan,
  what: string,
  amount: bigint,
  chainFor: (owed: LoanBalances, present: Present, principal: Principal) => Promise<NewTransfer[]>,
): Promise<void> {
  assertAmount('amount', amount);
  for (let tries = 0; tries < TRIES_MAX; tries += 1) {
    const present = await loan.institution.present({ isFresh: true });
    const [uncharged] = await unchargedOf([loan], present.today);
    await chargeThrough(uncharged!, present.today - 1, present);
    const owed = await loan.unreserved();
    const stopped = await loan.book(
      what,
      neverAlone(loan, await chainFor(owed, present, uncharged!.principal)),
    );
    if (stopped === null) return;
    const now = await loan.unreserved();
    if (DEBTS.some((debt) => now[debt] !== owed[debt])) continue;
    if (stopped.debitAccountId === loan.account('undrawn')) throw await overLimit(loan);
    const there = formatAmount(now.current, loan.institution.ledger.scale);
    throw new BankError(
      'insufficient_funds',
      `amount: more than the ${there} that are free on the current account; pay it in, or repay less`,
    );
  }
  throw new BankError(
    'refused',
    `others kept changing the loan, so ${what} was not booked; ask again`,
  );
}

/**
 * An order's first transfer must be the same in every try, and the flag `linked` is a part of it.
 * Without that a repeated order would be refused as another one once the debts have come or gone.
 */
function neverAlone(loan: Loan, transfers: NewTransfer[]): NewTransfer[] {
  if (transfers.length > 1) return transfers;
  const granted = loan.institution.own('granted');
  return [...transfers, loan.transfer(TransferCode.limit, granted, loan.account('undrawn'), 0n)];
}

/** The books tell what was paid, since an earlier try may have booked it. */
async function paidBy(loan: Loan, id: bigint): Promise<Record<Debt, bigint>> {
  const { client, ledger } = loan.institution;
  const rows = await Array.fromAsync(
    client.queryTransfers({ ledger: ledger.number, userData128: id, code: TransferCode.payment }),
  );
  const paid = (debt: Debt) =>
    rows.find((row) => row.creditAccountId === loan.account(ACCOUNT_OF_DEBT[debt]))?.amount ?? 0n;
  return { fees: paid('fees'), interest: paid('interest'), principal: paid('principal') };
}
