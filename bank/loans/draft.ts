import type { NewTransfer } from '../../client/index.ts';
import { blockOn } from '../basics/blocked.ts';
import { NUMBERED_CODES, TransferCode } from '../basics/chart.ts';
import type { Day } from '../basics/dates.ts';
import { BankError } from '../basics/error.ts';
import { businessDay, GRACE_MS, staleDay } from '../institution/calendar.ts';
import type { BankState } from '../institution/institution.ts';
import { correctedOn } from '../interest/accrual.ts';
import { DEBTS } from '../interest/terms.ts';
import { afterCharges, chargesDue, chargeThrough, transfersOfCharge } from './charge.ts';
import { createMemoAccounts, writtenOff } from './claim.ts';
import type { LineCredit } from './credit.ts';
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
import { type RecentState, readRecent } from './recent.ts';
import {
  type LoanVersion,
  nextVersion,
  READ_AGAIN,
  sendAsVersion,
  untilBooked,
  versionRecord,
} from './version.ts';

export interface Repayment extends Order {
  /**
   * True if the amount is first paid in from the institution's cash. Otherwise it must already be
   * on the current account.
   */
  readonly paysIn?: boolean;
  /**
   * True to spread a prepayment over all future instalments, so that they shrink and the loan keeps
   * its full term.
   */
  readonly lowersInstalment?: boolean;
}

/**
 * A credit line's balances as they will be once the interest of all closed days is charged. A
 * command such as a repayment computes its transfers from them.
 */
export interface LineState extends BankState {
  readonly owed: LoanBalances;
  readonly credit: LineCredit;
  /**
   * Interest of closed days that is left to the next charge, in fixed-point fractions of a minor
   * unit: the rounding remainder, and the effect of backdated bookings made today.
   */
  readonly exactUncharged: bigint;
}

/**
 * A command on a credit line whose transfers depend on what the borrower owes, such as a repayment.
 * It has a callback that computes them, so that they can be computed again after a conflict.
 */
export interface BookingDraft {
  /** The command's name in error messages, such as "the repayment". */
  readonly what: string;
  /**
   * The first of the command's linked transfers. It has the caller's id, which makes the command
   * idempotent.
   */
  readonly head: NewTransfer;
  readonly note: OrderNote | undefined;
  /**
   * Value date to show in the command's remittance information. Defaults to the business day of the
   * booking.
   */
  readonly day?: Day;
  /** True if the command is also accepted on a loan that is written off. */
  readonly mayFollowWriteOff?: boolean;
  /**
   * Computes the command's transfers after the first (`head`) from the credit line's current state,
   * or returns a refusal.
   */
  readonly build: (
    state: LineState,
  ) => Promise<NewTransfer[] | BankError> | NewTransfer[] | BankError;
}

/**
 * Everything that one attempt to book a command on a credit line has read (optimistic concurrency).
 */
interface ReadSet {
  readonly version: LoanVersion;
  readonly present: BankState;
  readonly recent: RecentState;
}

/**
 * Maximum number of outstanding interest charges that are booked atomically with a command such as
 * a repayment. If there are more, they are booked first, one by one.
 */
const CHAINED_CHARGES_MAX = 12;

/**
 * Returns the first transfer (head) of a credit line's repayment or backdated draw. It has the
 * caller's id, for idempotency, and stores the amount in `userData128`. It moves that amount from
 * cash to the current account if `paysIn`, and otherwise 0.
 */
export function orderRecord(loan: Loan, code: number, repayment: Repayment): NewTransfer {
  assertOrder(repayment);
  const { id, amount, paysIn = false } = repayment;
  const cash = loan.institution.own('cash');
  const payment = loan.transfer(code, cash, loan.account('current'), paysIn ? amount : 0n);
  return withLineCode(loan, { ...payment, id, userData128: amount });
}

/**
 * Returns a command's first transfer (`head`) with the separate transfer code for a borrower's
 * further credit lines (number 1 and up). Unchanged for the default line, number 0.
 */
export function withLineCode({ number }: Loan, head: NewTransfer): NewTransfer {
  if (number === 0) return head;
  return { ...head, code: head.code + NUMBERED_CODES };
}

/**
 * Books a command (draft) on a credit line as one atomic chain of transfers, after charging the
 * interest of all closed days. It retries on a conflict, and usually takes 4 requests: for the
 * loan's version, the business date, the newest transfers and the booking. Also returns the open
 * business day.
 */
export function bookDraft(loan: Loan, draft: BookingDraft): Promise<BookedOrder & { today: Day }> {
  return untilBooked(draft.what, async (isFirst) => {
    const [version, present] = await Promise.all([nextVersion(loan), loan.institution.present()]);
    const recent = await readRecent(loan, version, present.today);
    const booked = await tryDraft(loan, draft, { version, present, recent }, isFirst);
    return booked && { ...booked, today: present.today };
  });
}

/**
 * Makes one attempt to book a command on a credit line. Returns `READ_AGAIN` if the loan has
 * changed since it was read.
 */
async function tryDraft(
  loan: Loan,
  draft: BookingDraft,
  read: ReadSet,
  isFirst: boolean,
): Promise<BookedOrder | typeof READ_AGAIN> {
  const { what, head, note } = draft;
  const { version, present, recent } = read;
  const { today, terms } = present;
  const existing = recent.rows.find(({ id }) => id === head.id);
  if (existing !== undefined) return bookedBefore(loan, head, note, existing);
  const refuse = async (error: BankError, read: LoanBalances) => {
    if (await isIdBooked(loan, head)) return bookedBefore(loan, head, note);
    const [now, { number }] = await Promise.all([loan.unreserved(), nextVersion(loan)]);
    if (number !== version.number || DEBTS.some((debt) => now[debt] !== read[debt]))
      return READ_AGAIN;
    throw error;
  };
  const isRepayment = head.code % NUMBERED_CODES === TransferCode.repayment;
  if (recent.credit.claim !== null && !draft.mayFollowWriteOff)
    return refuse(writtenOff(loan, what), recent.balances);
  const graceMs = isRepayment ? GRACE_MS : 0;
  const stale = staleDay(loan.institution, today, what, graceMs);
  if (stale !== null) return refuse(stale, recent.balances);
  if (recent.charged.through >= today) return READ_AGAIN;
  const charges = chargesDue(recent, today - 1, terms);
  const { carried } = charges.at(-1)?.next ?? recent.charged;
  const exactUncharged = carried + correctedOn(terms, loan.contract, recent.principal, today);
  const chainFor = async (owed: LoanBalances) => {
    const build = await draft.build({ ...present, owed, credit: recent.credit, exactUncharged });
    if (build instanceof BankError) return build;
    const all = [head, ...build];
    const block = blockOn(what, [...all, versionRecord(loan, version)], recent.accounts);
    return block ?? withinFunds(loan, owed.current, all);
  };
  // Do a dry run first. A refused command must book no interest charge, because an extra charge can
  // change the rounding.
  const trial = await chainFor(afterCharges(recent.balances, charges));
  if (trial instanceof BankError) return refuse(trial, recent.balances);
  const charging = charges.flatMap((charge) => transfersOfCharge(loan, charge));
  const isSimple =
    isFirst &&
    recent.balances.current >= 0n &&
    charges.length <= CHAINED_CHARGES_MAX &&
    blockOn(what, charging, recent.accounts) === null;
  if (isSimple || charges.length === 0) return send(loan, draft, read, trial, charging);
  // Book the interest charges separately. That path copes with a concurrent charge, failed or taken
  // ids, and an overdrawn account.
  await chargeThrough(recent, today - 1, present);
  const owed = await loan.unreserved();
  const transfers = await chainFor(owed);
  if (transfers instanceof BankError) return refuse(transfers, owed);
  return send(loan, draft, read, transfers, []);
}

async function send(
  loan: Loan,
  { what, head, note, day }: BookingDraft,
  { version, present, recent }: ReadSet,
  unnoted: readonly NewTransfer[],
  charging: readonly NewTransfer[],
): Promise<BookedOrder | typeof READ_AGAIN> {
  await createMemoAccounts(loan, unnoted, recent.accounts);
  const valueDay = day ?? businessDay(loan.institution, present.today);
  const transfers = withNote(loan, unnoted, note, valueDay);
  // Interest charges go after the first transfer. If a charge came first and already existed, the
  // whole chain would seem booked.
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
