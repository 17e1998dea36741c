import type { NewTransfer } from '../../client/index.ts';
import { blockOn } from '../basics/blocked.ts';
import { NUMBERED_CODES, TransferCode } from '../basics/chart.ts';
import type { Day } from '../basics/dates.ts';
import { BankError } from '../basics/error.ts';
import { businessDay, GRACE_MS, staleDay } from '../institution/calendar.ts';
import type { Present } from '../institution/institution.ts';
import { correctedOn } from '../interest/accrual.ts';
import { DEBTS } from '../interest/terms.ts';
import { afterCharges, chargesDue, chargeThrough, transfersOfCharge } from './charge.ts';
import { createMemoAccounts, writtenOff } from './claim.ts';
import type { Credit } from './credit.ts';
import { withinFunds } from './funds.ts';
import { isWithinLimits, type Loan, type LoanBalances } from './loan.ts';
import {
  assertOrder,
  type BookedOrder,
  bookedBefore,
  isIdBooked,
  isTaken,
  type Order,
  type OrderNote,
  withNote,
} from './order.ts';
import { type Recent, readRecent } from './recent.ts';
import {
  markOf,
  nextVersion,
  READ_AGAIN,
  sendAsVersion,
  untilBooked,
  type Version,
} from './version.ts';

export interface Repayment extends Order {
  /** The amount is paid in from the institution's cash first. Without this it must be on the current account. */
  readonly paysIn?: boolean;
  /** What is early lowers all coming instalments, and the loan keeps its whole term. */
  readonly lowersInstalment?: boolean;
}

/** A loan stands so once all closed days are charged. */
export interface Basis extends Present {
  readonly owed: LoanBalances;
  readonly credit: Credit;
  /** The next charge has these parts for closed days: the remainder, and what today's corrections left. */
  readonly unchargedParts: bigint;
}

/** An order whose transfers depend on what the borrower owes. */
export interface Offer {
  /** Messages call the order so. */
  readonly what: string;
  readonly head: NewTransfer;
  readonly note: OrderNote | undefined;
  /** The order counts from this day, and without it from the one on which it is booked. */
  readonly day?: Day;
  /** A loan that is written off takes only such orders. */
  readonly mayFollowWriteOff?: boolean;
  /** Gives the transfers that follow the head, or the reason why the offer can't be taken. */
  readonly sequel: (basis: Basis) => Promise<NewTransfer[] | BankError> | NewTransfer[] | BankError;
}

/** An attempt has read this. */
interface Reading {
  readonly version: Version;
  readonly present: Present;
  readonly recent: Recent;
}

/** More charges than these are booked before the order, one by one. */
const CHAINED_CHARGES_MAX = 12;

/** This transfer begins a chain with the caller's id, and says what the borrower has offered. */
export function headOf(loan: Loan, code: number, repayment: Repayment): NewTransfer {
  assertOrder(repayment);
  const { id, amount, paysIn = false } = repayment;
  const cash = loan.institution.own('cash');
  const payment = loan.transfer(code, cash, loan.account('current'), paysIn ? amount : 0n);
  return numbered(loan, { ...payment, id, userData128: amount });
}

/** Says which of the borrower's credit lines a head on the current account is for. */
export function numbered({ number }: Loan, head: NewTransfer): NewTransfer {
  if (number === 0) return head;
  return { ...head, code: head.code + NUMBERED_CODES };
}

/**
 * Charges the interest of all closed days, and books the offer as one chain. That usually takes four
 * calls: for the version, the diary, the loan's newest rows and the chain. `today` was the open day.
 */
export function bookOffer(loan: Loan, offer: Offer): Promise<BookedOrder & { today: Day }> {
  return untilBooked(offer.what, async (isFirst) => {
    const [version, present] = await Promise.all([nextVersion(loan), loan.institution.present()]);
    const recent = await readRecent(loan, version, present.today);
    const booked = await tryOffer(loan, offer, { version, present, recent }, isFirst);
    return booked && { ...booked, today: present.today };
  });
}

/** Gives null if others have changed the loan meanwhile. */
async function tryOffer(
  loan: Loan,
  offer: Offer,
  reading: Reading,
  isFirst: boolean,
): Promise<BookedOrder | typeof READ_AGAIN> {
  const { what, head, note } = offer;
  const { version, present, recent } = reading;
  const { today, terms } = present;
  const known = recent.rows.find(({ id }) => id === head.id);
  if (known !== undefined) return bookedBefore(loan, head, note, known);
  const refuse = async (error: BankError, read: LoanBalances) => {
    if (await isIdBooked(loan, head)) return bookedBefore(loan, head, note);
    const [now, { number }] = await Promise.all([loan.unreserved(), nextVersion(loan)]);
    if (number !== version.number || DEBTS.some((debt) => now[debt] !== read[debt]))
      return READ_AGAIN;
    throw error;
  };
  const isRepayment = head.code % NUMBERED_CODES === TransferCode.repayment;
  if (recent.credit.claim !== null && !offer.mayFollowWriteOff)
    return refuse(writtenOff(loan, what), recent.balances);
  const graceMs = isRepayment ? GRACE_MS : 0;
  const stale = staleDay(loan.institution, today, what, graceMs);
  if (stale !== null) return refuse(stale, recent.balances);
  if (recent.charged.through >= today) return READ_AGAIN;
  const charges = chargesDue(recent, today - 1, terms);
  const { carried } = charges.at(-1)?.next ?? recent.charged;
  const unchargedParts = carried + correctedOn(terms, loan.contract, recent.principal, today);
  const chainFor = async (owed: LoanBalances) => {
    const sequel = await offer.sequel({ ...present, owed, credit: recent.credit, unchargedParts });
    if (sequel instanceof BankError) return sequel;
    const all = [head, ...sequel];
    const block = blockOn(what, [...all, markOf(loan, version)], recent.accounts);
    return block ?? withinFunds(loan, owed.current, all);
  };
  // An order that is refused must leave no charge, for each may be rounded by itself.
  const trial = await chainFor(afterCharges(recent.balances, charges));
  if (trial instanceof BankError) return refuse(trial, recent.balances);
  const charging = charges.flatMap((charge) => transfersOfCharge(loan, charge));
  const isSimple =
    isFirst &&
    recent.balances.current >= 0n &&
    charges.length <= CHAINED_CHARGES_MAX &&
    blockOn(what, charging, recent.accounts) === null;
  if (isSimple || charges.length === 0) return send(loan, offer, reading, trial, charging);
  // Booked alone, a charge gets past a runner's charge, ids that are burnt or taken, and an overdrawn account.
  await chargeThrough(recent, today - 1, present);
  const owed = await loan.unreserved();
  const transfers = await chainFor(owed);
  if (transfers instanceof BankError) return refuse(transfers, owed);
  return send(loan, offer, reading, transfers, []);
}

async function send(
  loan: Loan,
  { what, head, note, day }: Offer,
  { version, present, recent }: Reading,
  plain: readonly NewTransfer[],
  charging: readonly NewTransfer[],
): Promise<BookedOrder | typeof READ_AGAIN> {
  await createMemoAccounts(loan, plain, recent.accounts);
  const valueDay = day ?? businessDay(loan.institution, present.today);
  const transfers = withNote(loan, plain, note, valueDay);
  // At the head of the chain, somebody else's charge would be taken for the whole chain.
  const all = transfers.toSpliced(1, 0, ...charging);
  const results = await sendAsVersion(loan, version, all);
  if (results === READ_AGAIN) return READ_AGAIN;
  const { status, timestamp } = results[0]!;
  if (isTaken(status)) return bookedBefore(loan, head, note);
  const isChargeRefused = results
    .slice(1, 1 + charging.length)
    .some((one) => !['created', 'linked_event_failed'].includes(one.status));
  if (isChargeRefused || !isWithinLimits(what, head.id, results)) return READ_AGAIN;
  return { isNew: true, timestamp, transfers };
}
