import { limitAccountId, type Transfer } from '../../client/index.ts';
import {
  BorrowerCode,
  endOf,
  hasBankId,
  hasIdEnd,
  hasOwnId,
  IdEnd,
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

// Statements for customers and camt.053 take their words and dates from here.

export type Booking = Pick<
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
 * The words for the bank's bookings, by transfer code and by the code of an account that the transfer
 * passes. Any program may use these transfer codes, so the code alone does not tell.
 */
const WORDS: Readonly<Record<number, Readonly<Record<number, string>>>> = {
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
  [TransferCode.refund]: { [accrued]: 'Interest refunded', [interestIncome]: 'Interest refunded' },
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
  [TransferCode.loss]: { [losses]: 'Written off' },
  [TransferCode.recovery]: { [LaterOwnCode.recoveries]: 'Repayment after write-off' },
  [TransferCode.repriced]: { [interestDue]: 'Interest at a backdated rate' },
  [TransferCode.waived]: { [interestDue]: 'Interest waived', [feesDue]: 'Fee waived' },
  [TransferCode.feeRefunded]: { [feesDue]: 'Fee refunded' },
  [TransferCode.shifted]: {
    [feesDue]: 'Late charges owed again',
    [interestDue]: 'Paid in place of late charges',
    [principal]: 'Paid in place of late charges',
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

/** The words for the bookings of deposits, each with the account that it debits, or else credits. */
const DEPOSIT_WORDS: Readonly<
  Record<number, readonly [words: string, end: number, isDebit: boolean]>
> = {
  [TransferCode.interest]: ['Interest', IdEnd.interest, true],
  [TransferCode.tax]: ['Tax withheld', IdEnd.interest, true],
  [TransferCode.deposited]: ['Paid in', IdEnd.deposit, false],
  [TransferCode.penalty]: ['Penalty for closing early', IdEnd.deposit, true],
  [TransferCode.paidOut]: ['Paid out', IdEnd.deposit, true],
  [TransferCode.interestTaken]: ['Interest paid out', IdEnd.deposit, true],
  [TransferCode.interestPaidOut]: ['Interest paid out', IdEnd.interest, true],
  [TransferCode.depositImported]: ['Imported', IdEnd.deposit, false],
};

/** A transfer with one of these codes names its day, if it passes this account of the institution. */
const BACKDATED: Readonly<Record<number, number>> = {
  [TransferCode.backdatedDraw]: cash,
  [TransferCode.backdatedRepayment]: cash,
  [TransferCode.correction]: corrections,
};

/** An instalment loan's transfer with one of these codes names its day, if it passes the current account. */
const OF_STEPS: readonly number[] = [
  TransferCode.draw,
  TransferCode.payment,
  TransferCode.returned,
  TransferCode.paidIn,
];

/** This is 9999-12-31. Another program may have put any number where a correction has its day. */
const DAY_MAX = 2_932_896;

/** Says what one of the bank's own bookings is. Gives null for any other transfer. */
export function wordsOf(booking: Booking): string | null {
  const { debitAccountId: debit, creditAccountId: credit } = booking;
  if (debit === limitAccountId(credit) || credit === limitAccountId(debit))
    return 'Overdraft limit';
  if (booking.code === TransferCode.accountPaidOut && isBanksTransfer(booking))
    return 'Balance of a closed account';
  const ofDeposit = depositWordsOf(booking);
  if (ofDeposit !== null) return `${ofDeposit}, deposit ${booking.userData64}`;
  const [words, loan] = [plainWordsOf(booking), loanNumberOf(booking)];
  return loan ? `${words}, loan ${loan}` : words;
}

/** Says what the bank has booked for a deposit. Gives null for any other transfer. */
export function depositWordsOf(booking: Booking): string | null {
  const { code, debitAccountId, creditAccountId } = booking;
  const [words, end, isDebit] = DEPOSIT_WORDS[code] ?? [];
  const isOwn = words !== undefined && isBanksTransfer(booking);
  return isOwn && hasIdEnd(isDebit ? debitAccountId : creditAccountId, end!) ? words : null;
}

/** Says for which loan the bank has booked on a current account. Gives null for any other transfer. */
export function loanNumberOf(booking: Booking): number | null {
  const { ledger, debitAccountId, creditAccountId, userData64 } = booking;
  const isSeen = [debitAccountId, creditAccountId].some((id) => hasBankId(id, ledger, current));
  const isOfLoan = isSeen && userData64 <= LOAN_NUMBER_MAX && plainWordsOf(booking) !== null;
  return isOfLoan && booking.code !== TransferCode.overdraftInterest ? Number(userData64) : null;
}

/** A credit line with a number begins some orders with a higher code. */
function plainCodeOf({ code, userData64 }: Booking): number {
  return code > NUMBERED_CODES && userData64 > 0n ? code - NUMBERED_CODES : code;
}

function plainWordsOf(booking: Booking): string | null {
  const account = bankAccountOf(booking);
  const isTakenBack =
    booking.code === TransferCode.feeRefunded && endOf(booking.creditAccountId) === account;
  if (isTakenBack) return 'Refund of a fee taken back';
  return account === null ? null : WORDS[plainCodeOf(booking)]![account]!;
}

/** Gives the code of the account that tells what one of the bank's bookings is, and else null. */
export function bankAccountOf(booking: Booking): number | null {
  const { ledger, debitAccountId, creditAccountId } = booking;
  if (!isBanksTransfer(booking)) return null;
  for (const id of [debitAccountId, creditAccountId]) {
    const account = endOf(id);
    const words = WORDS[plainCodeOf(booking)]?.[account];
    if (words !== undefined && hasBankId(id, ledger, account)) return account;
  }
  return null;
}

/**
 * Gives the note's value day, the day of a correction, of an instalment loan's payment or of a deposit's interest, or else `booked`, the business day of the
 * booking. `booked` is null where that is not known, and `firstDay` then 0.
 */
export function valueDayOf(booking: Booking, booked: Day | null, firstDay: Day): string | null {
  const { code, ledger, debitAccountId, creditAccountId, userData32, note } = booking;
  if (note?.valueDay) return note.valueDay;
  const account = isBanksTransfer(booking) ? BACKDATED[plainCodeOf(booking)] : undefined;
  const passes = (id: bigint) => account !== undefined && hasOwnId(id, ledger, account);
  const isOfStep =
    userData32 > 0 &&
    (OF_STEPS.includes(code) ? Boolean(loanNumberOf(booking)) : depositWordsOf(booking) !== null);
  if (!isOfStep && !passes(debitAccountId) && !passes(creditAccountId))
    return booked === null ? null : formatDay(booked);
  // The day that a correction names may be a first day that was corrected since.
  return formatDay(Math.min(Math.max(userData32, firstDay), booked ?? DAY_MAX));
}

export interface Dates {
  readonly bookingDay: string;
  readonly valueDay: string;
}

/** The account's unit booked the transfer at `booked`. Without a business day, dates are in UTC. */
export function datesOfLine(
  booking: Booking,
  booked: bigint,
  businessDay: Day | null,
  firstDay: Day,
): Dates {
  return {
    bookingDay: formatDay(businessDay ?? utcDayOf(booked)),
    valueDay: valueDayOf(booking, businessDay, firstDay) ?? formatDay(utcDayOf(booking.timestamp)),
  };
}

export function utcDayOf(timestamp: bigint): Day {
  return Number(timestamp / MS_NS / BigInt(DAY_MS));
}
