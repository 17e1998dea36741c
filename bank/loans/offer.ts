import { formatAmount, type NewTransfer } from '../../client/index.ts';
import { TransferCode } from '../basics/chart.ts';
import { BankError } from '../basics/error.ts';
import { assertCurrent } from '../institution/calendar.ts';
import type { Present } from '../institution/institution.ts';
import { correctedOn } from '../interest/accrual.ts';
import { DEBTS } from '../interest/terms.ts';
import { afterCharges, chargesDue, chargeThrough } from './charge.ts';
import { assertOrder, type Order } from './draw.ts';
import type { Loan, LoanBalances } from './loan.ts';
import { findOrder } from './order-day.ts';
import { bookInTurn, nextTurn } from './turn.ts';
import { unchargedOf } from './uncharged.ts';

export interface Repayment extends Order {
  /** The amount is paid in from the institution's cash first. Without this it must be on the current account. */
  readonly paysIn?: boolean;
}

/** A loan stands so once all closed days are charged. */
export interface Basis extends Present {
  readonly owed: LoanBalances;
  /** The next charge has these parts for closed days: the remainder, and what today's corrections left. */
  readonly unchargedParts: bigint;
}

/** Gives the transfers that follow from an offer, or the reason why it can't be taken. */
type Sequel = (basis: Basis) => Promise<NewTransfer[] | BankError> | NewTransfer[];

/** A chain is made anew this often if others change the loan between its read and its booking. */
const TRIES_MAX = 64;
/**
 * Borrowers repay around the clock, so they may do so for this long after a midnight that is not closed
 * yet. That day's interest then comes with the next charge.
 */
const GRACE_MS = 3_600_000;

/** This transfer begins a chain with the caller's id, and says what the borrower has offered. */
export function offerOf(loan: Loan, code: number, repayment: Repayment): NewTransfer {
  assertOrder(repayment);
  const { id, amount, paysIn = false } = repayment;
  const cash = loan.institution.own('cash');
  const payment = loan.transfer(code, cash, loan.account('current'), paysIn ? amount : 0n);
  return { ...payment, id, userData128: amount };
}

/** Charges the interest of all closed days, and books the offer with its sequel as one chain. */
export async function bookOffer(
  loan: Loan,
  what: string,
  offer: NewTransfer,
  sequel: Sequel,
): Promise<void> {
  for (let tries = 0; tries < TRIES_MAX; tries += 1)
    if (await tryOffer(loan, what, offer, sequel)) return;
  throw new BankError(
    'refused',
    `others kept changing the loan, so ${what} was not booked; ask again`,
  );
}

/** Gives false if others have changed the loan meanwhile. */
async function tryOffer(
  loan: Loan,
  what: string,
  offer: NewTransfer,
  sequel: Sequel,
): Promise<boolean> {
  const { institution, contract } = loan;
  const [turn, present, before] = await Promise.all([
    nextTurn(loan),
    institution.present({ isFresh: true }),
    loan.unreserved(),
  ]);
  const { today, terms } = present;
  const [booked, [read]] = await Promise.all([
    findOrder(loan, offer.id),
    unchargedOf([loan], today),
  ]);
  // The ledger says whether it is the same order, and books nothing either way.
  if (booked !== undefined) return bookInTurn(loan, what, turn, [offer]);
  assertCurrent(institution, today, what, offer.code === TransferCode.repayment ? GRACE_MS : 0);
  const uncharged = read!;
  if (uncharged.charged.through >= today) return false;
  const charges = chargesDue(uncharged, today - 1, terms);
  const { carried } = charges.at(-1)?.next ?? uncharged.charged;
  const unchargedParts = carried + correctedOn(terms, contract, uncharged.principal, today);
  const chainFor = async (owed: LoanBalances) => {
    const transfers = await sequel({ ...present, owed, unchargedParts });
    if (transfers instanceof BankError) return transfers;
    return shortageOf(loan, owed, [offer, ...transfers]) ?? [offer, ...transfers];
  };
  const refuse = async (error: BankError, read: LoanBalances) => {
    const [now, turnNow] = await Promise.all([loan.unreserved(), nextTurn(loan)]);
    if (turnNow !== turn || DEBTS.some((debt) => now[debt] !== read[debt])) return false;
    throw error;
  };
  if (charges.length > 0) {
    // An order that is refused must leave no charge, for each may be rounded by itself.
    const trial = await chainFor(afterCharges(before, charges));
    if (trial instanceof BankError) return refuse(trial, before);
    // A charge's id is everybody's, so at the head of the chain somebody else's charge would be
    // taken for the whole chain.
    await chargeThrough(uncharged, today - 1, present);
  }
  const owed = await loan.unreserved();
  const transfers = await chainFor(owed);
  if (transfers instanceof BankError) return refuse(transfers, owed);
  return bookInTurn(loan, what, turn, transfers);
}

/** Gives the refusal of transfers that take more than there is on the current account. */
function shortageOf(
  loan: Loan,
  owed: LoanBalances,
  transfers: readonly NewTransfer[],
): BankError | null {
  const current = loan.account('current');
  const left = transfers.reduce((sum, { debitAccountId, creditAccountId, amount }) => {
    if (creditAccountId === current) return sum + amount;
    return debitAccountId === current ? sum - amount : sum;
  }, owed.current);
  if (left >= 0n) return null;
  const text = (minor: bigint) => formatAmount(minor, loan.institution.ledger.scale);
  return new BankError(
    'insufficient_funds',
    transfers[0]!.code === TransferCode.backdatedDraw
      ? `amount: later repayments would have paid this draw's interest, and the current account lacks ${text(-left)} for that; have it paid in first`
      : `amount: more than the ${text(owed.current)} that are free on the current account; pay it in, or repay less`,
  );
}
