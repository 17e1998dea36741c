import { limitAccountId, type Transfer } from '../../client/index.ts';
import {
  BorrowerCode,
  hasBankId,
  hasIdEnd,
  hasOwnId,
  IdEnd,
  idSuffix,
  isBanksTransfer,
  LaterBorrowerCode,
  LaterOwnCode,
  LOAN_NUMBER_MAX,
  NUMBERED_CODES,
  OverdraftCode,
  OwnCode,
  TransferCode,
} from '../basics/chart.ts';
import { DAY_MS, type Day, formatDay } from '../basics/dates.ts';
import { MS_NS } from '../institution/calendar.ts';

// The descriptions and dates of statement lines, shared by customer statements and camt.053.

export type LineTransfer = Pick<
  Transfer,
  | 'id'
  | 'debitAccountId'
  | 'creditAccountId'
  | 'amount'
  | 'ledger'
  | 'code'
  | 'flags'
  | 'userData32'
  | 'userData64'
  | 'userData128'
  | 'timestamp'
  | 'note'
>;

const { current, principal, interestDue, feesDue, undrawn } = BorrowerCode;
const { cash, accrued, corrections, interestIncome, losses } = OwnCode;
const { overdraftInterest } = OverdraftCode;

/**
 * Statement descriptions of the bank's transfers, by transfer code and then by the code of one of
 * their accounts. Any program may use these transfer codes, so the code alone is not enough.
 */
const LABELS: Readonly<Record<number, Readonly<Record<number, string>>>> = {
  [TransferCode.limit]: { [undrawn]: 'Credit line', [LaterBorrowerCode.overLimit]: 'Credit line' },
  [TransferCode.draw]: { [principal]: 'Loan drawn' },
  [TransferCode.fee]: { [feesDue]: 'Fee' },
  [TransferCode.repayment]: { [cash]: 'Paid in' },
  [TransferCode.payment]: {
    [principal]: 'Repayment of principal',
    [interestDue]: 'Interest',
    [feesDue]: 'Fee',
  },
  [TransferCode.charge]: { [interestDue]: 'Interest', [overdraftInterest]: 'Overdraft interest' },
  [TransferCode.refund]: {
    [accrued]: 'Interest refunded',
    [interestIncome]: 'Interest refunded',
    [overdraftInterest]: 'Interest refunded',
  },
  [TransferCode.total]: { [interestIncome]: 'Interest accrued' },
  [TransferCode.backdatedDraw]: { [cash]: 'Loan drawn' },
  [TransferCode.backdatedRepayment]: { [cash]: 'Paid in' },
  [TransferCode.correction]: { [corrections]: 'Correction' },
  [TransferCode.backdatedCharge]: { [interestDue]: 'Interest' },
  [TransferCode.returned]: {
    [cash]: 'Payment returned',
    [principal]: 'Principal returned',
    [interestDue]: 'Interest returned',
    [feesDue]: 'Fee returned',
    [LaterOwnCode.recoveries]: 'Repayment after write-off returned',
  },
  [TransferCode.paidIn]: { [cash]: 'Paid in' },
  [TransferCode.adjustment]: { [interestDue]: 'Interest adjusted' },
  [TransferCode.loss]: { [losses]: 'Written off', [overdraftInterest]: 'Written off' },
  [TransferCode.recovery]: { [LaterOwnCode.recoveries]: 'Repayment after write-off' },
  [TransferCode.repriced]: { [interestDue]: 'Interest at a backdated rate' },
  [TransferCode.waived]: { [interestDue]: 'Interest waived', [feesDue]: 'Fee waived' },
  [TransferCode.feeRefunded]: { [feesDue]: 'Fee refunded' },
  [TransferCode.shifted]: {
    [feesDue]: 'Late charges owed again',
    [interestDue]: 'Reallocated to an overdue instalment',
    [principal]: 'Reallocated to an overdue instalment',
  },
  [TransferCode.capitalised]: { [principal]: 'Interest added to the principal' },
  [TransferCode.lateCharge]: { [feesDue]: 'Late fee and penalty interest' },
  [TransferCode.suspended]: { [LaterBorrowerCode.suspense]: 'Interest in suspense' },
  [TransferCode.takenOver]: { [principal]: 'Loan imported', [feesDue]: 'Fees imported' },
  [TransferCode.overdraftInterest]: { [overdraftInterest]: 'Overdraft interest' },
  [TransferCode.memo]: {
    [LaterBorrowerCode.ownTerms]: 'Owed under changed terms',
    [LaterBorrowerCode.overdue]: 'Due and unpaid',
    [LaterBorrowerCode.writtenOff]: 'Claim after write-off',
  },
};

/**
 * Statement descriptions of deposit transfers and imports, by transfer code. Other programs may use
 * the same codes, so a description applies only if the id of the debit or credit account, as `isDebit`
 * says, has the suffix `end`. Without `isDebit` either will do.
 */
const DEPOSIT_LABELS: Readonly<
  Record<number, readonly [words: string, end: number, isDebit?: boolean]>
> = {
  [TransferCode.interest]: ['Interest', IdEnd.interest, true],
  [TransferCode.tax]: ['Tax withheld', IdEnd.interest, true],
  [TransferCode.deposited]: ['Paid in', IdEnd.deposit, false],
  [TransferCode.penalty]: ['Penalty for closing early', IdEnd.deposit, true],
  [TransferCode.paidOut]: ['Paid out', IdEnd.deposit, true],
  [TransferCode.interestTaken]: ['Interest paid out', IdEnd.deposit, true],
  [TransferCode.interestPaidOut]: ['Interest paid out', IdEnd.interest, true],
  [TransferCode.depositImported]: ['Imported', IdEnd.deposit],
  [TransferCode.accountImported]: ['Balance brought forward', IdEnd.migration],
};

/**
 * Codes of backdated transfers, which carry their value date in `userData32`. Each maps to the code
 * of the bank's internal account that the transfer must touch, because other programs may use the
 * same transfer codes.
 */
const BACKDATED: Readonly<Record<number, number>> = {
  [TransferCode.backdatedDraw]: cash,
  [TransferCode.backdatedRepayment]: cash,
  [TransferCode.correction]: corrections,
};

/**
 * Codes of an instalment loan's transfers that carry a value day in `userData32` if they touch the
 * current account.
 */
const OF_STEPS: readonly number[] = [
  TransferCode.draw,
  TransferCode.payment,
  TransferCode.returned,
  TransferCode.paidIn,
];

/**
 * 9999-12-31, the latest value date that a statement shows. A value date is read from a transfer's
 * user data, where another program may have put any number.
 */
const DAY_MAX = 2_932_896;

/**
 * Returns the statement description of a transfer that the bank booked, such as "Interest, loan 2",
 * or null for any other transfer.
 */
export function labelOf(booking: LineTransfer): string | null {
  const { debitAccountId: debit, creditAccountId: credit } = booking;
  if (debit === limitAccountId(credit) || credit === limitAccountId(debit))
    return 'Overdraft limit';
  if (booking.code === TransferCode.accountPaidOut && isBanksTransfer(booking))
    return 'Balance of a closed account';
  const ofDeposit = depositLabelOf(booking);
  if (ofDeposit !== null) return `${ofDeposit}, deposit ${booking.userData64}`;
  const [label, loan] = [baseLabelOf(booking), bookedLoanOf(booking)];
  return loan ? `${label}, loan ${loan}` : label;
}

/**
 * Returns the statement description of a transfer that the bank booked for a deposit, or null for
 * any other transfer.
 */
export function depositLabelOf(booking: LineTransfer): string | null {
  const { code, debitAccountId, creditAccountId } = booking;
  const [label, end, isDebit] = DEPOSIT_LABELS[code] ?? [];
  const isOwn = label !== undefined && isBanksTransfer(booking);
  const ids = [isDebit === false ? [] : debitAccountId, isDebit ? [] : creditAccountId].flat();
  return isOwn && ids.some((id) => hasIdEnd(id, end!)) ? label : null;
}

/**
 * Returns the number of the loan for which the bank booked this transfer on a current account, or
 * null for any other transfer.
 */
export function bookedLoanOf(booking: LineTransfer): number | null {
  const { ledger, debitAccountId, creditAccountId, userData64 } = booking;
  const isSeen = [debitAccountId, creditAccountId].some((id) => hasBankId(id, ledger, current));
  const isOfLoan = isSeen && userData64 <= LOAN_NUMBER_MAX && baseLabelOf(booking) !== null;
  return isOfLoan && booking.code !== TransferCode.overdraftInterest ? Number(userData64) : null;
}

/**
 * Returns the transfer code under which a statement description is looked up. Some transfers of a
 * borrower's additional credit lines (loan number above 0) have a code that is offset by
 * `NUMBERED_CODES`, which this removes.
 */
function baseCodeOf({ code, userData64 }: LineTransfer): number {
  return code > NUMBERED_CODES && userData64 > 0n ? code - NUMBERED_CODES : code;
}

function baseLabelOf(booking: LineTransfer): string | null {
  const account = bankAccountOf(booking);
  const isTakenBack =
    booking.code === TransferCode.feeRefunded && idSuffix(booking.creditAccountId) === account;
  if (isTakenBack) return 'Refund of a fee taken back';
  return account === null ? null : LABELS[baseCodeOf(booking)]![account]!;
}

/**
 * Returns the code of the transfer's account that shows what the booking is for, such as principal,
 * interest or fees. Null if the bank did not book it for a loan or overdraft.
 */
export function bankAccountOf(booking: LineTransfer): number | null {
  const { ledger, debitAccountId, creditAccountId } = booking;
  if (!isBanksTransfer(booking)) return null;
  for (const id of [debitAccountId, creditAccountId]) {
    const account = idSuffix(id);
    const label = LABELS[baseCodeOf(booking)]?.[account];
    if (label !== undefined && hasBankId(id, ledger, account)) return account;
  }
  return null;
}

/**
 * Returns a transfer's value date: the one in its remittance information (note), else the one that
 * the bank stored in its user data (for backdated bookings, instalment loans and deposits), else
 * its business day `booked`. If the business day is unknown, pass null, and 0 for the bank's
 * `firstDay`.
 */
export function valueDayOf(
  booking: LineTransfer,
  booked: Day | null,
  firstDay: Day,
): string | null {
  const { code, ledger, debitAccountId, creditAccountId, userData32, note } = booking;
  if (note?.valueDay) return note.valueDay;
  const account = isBanksTransfer(booking) ? BACKDATED[baseCodeOf(booking)] : undefined;
  const passes = (id: bigint) => account !== undefined && hasOwnId(id, ledger, account);
  const isOfStep =
    userData32 > 0 &&
    (OF_STEPS.includes(code) ? Boolean(bookedLoanOf(booking)) : depositLabelOf(booking) !== null);
  if (!isOfStep && !passes(debitAccountId) && !passes(creditAccountId))
    return booked === null ? null : formatDay(booked);
  // A backdated booking may name the bank's first day, which may have been moved since.
  return formatDay(Math.min(Math.max(userData32, firstDay), booked ?? DAY_MAX));
}

/**
 * Returns a transfer without its note's value day if the account bears interest, which ignores that
 * day unless `creditAsOf` booked the transfer. A statement must not print a value date that has no
 * effect. Savings bear interest, and so does a current account from its first overdraft limit on.
 * `limitSince` is the timestamp at which that limit was granted.
 */
export function withEffectiveValueDay<Booking extends LineTransfer>(
  booking: Booking,
  booked: bigint,
  accountId: bigint,
  limitSince: bigint | undefined,
): Booking {
  const bearsInterest =
    hasIdEnd(accountId, IdEnd.deposit) || (limitSince !== undefined && limitSince < booked);
  if (!bearsInterest || !booking.note || booking.code === TransferCode.datedCredit) return booking;
  return { ...booking, note: { ...booking.note, valueDay: '' } };
}

export interface LineDates {
  readonly bookingDay: string;
  readonly valueDay: string;
}

/**
 * Returns a statement line's booking date and value date. `booked` is the timestamp at which the
 * account's unit booked the transfer. Without a `businessDay`, dates are in UTC.
 */
export function datesOfLine(
  booking: LineTransfer,
  booked: bigint,
  businessDay: Day | null,
  firstDay: Day,
): LineDates {
  return {
    bookingDay: formatDay(businessDay ?? utcDayOf(booked)),
    valueDay: valueDayOf(booking, businessDay, firstDay) ?? formatDay(utcDayOf(booking.timestamp)),
  };
}

export function utcDayOf(timestamp: bigint): Day {
  return Number(timestamp / MS_NS / BigInt(DAY_MS));
}
