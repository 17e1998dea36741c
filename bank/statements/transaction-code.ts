import {
  BorrowerCode,
  NUMBERED_CODES,
  OverdraftCode,
  OwnCode,
  TransferCode,
} from '../basics/chart.ts';
import { bankAccountOf, depositLabelOf, type LineTransfer } from './line.ts';

/**
 * ISO 20022 bank transaction subfamily codes of loan bookings, by the code of the account that the
 * booking touches (principal, interest or fees).
 */
const OF_LOANS: Readonly<Record<number, string>> = {
  [BorrowerCode.principal]: 'PPAY',
  [BorrowerCode.interestDue]: 'INTR',
  [OwnCode.accrued]: 'INTR',
  [OwnCode.interestIncome]: 'INTR',
  [BorrowerCode.feesDue]: 'FEES',
};

const OF_DEPOSITS: Readonly<Record<number, string>> = {
  [TransferCode.interest]: 'INTR',
  [TransferCode.tax]: 'TAXE',
  [TransferCode.deposited]: 'DPST',
  [TransferCode.penalty]: 'CHRG',
  [TransferCode.paidOut]: 'RPMT',
  [TransferCode.interestTaken]: 'INTR',
  [TransferCode.interestPaidOut]: 'INTR',
  [TransferCode.depositImported]: 'DPST',
};

/**
 * By convention, a reversal's id is the id of the reversed transfer with this bit flipped, which is
 * how statements recognize it. See docs/recipes/reversal.ts.
 */
const REVERSED_BIT = 1n << 79n;
const REFUSALS_BITS = 0x7fffn << 64n;

/**
 * Codes of the zero-amount transfer that marks the start of a reversed repayment on a credit line.
 * The second is for a borrower's additional credit lines.
 */
export const REVERSAL_CODES: readonly number[] = [
  TransferCode.reversal,
  TransferCode.reversal + NUMBERED_CODES,
];

/**
 * Whether a booking reverses an earlier one, for a statement's reversal indicator. `orders` has the
 * ids of known reversals of credit-line repayments: a correction with one of them in `userData128`
 * is part of that reversal.
 */
export function isReversal(booking: LineTransfer, orders?: ReadonlySet<bigint>): boolean {
  const { id, code, userData128 } = booking;
  const isOfOrder = code === TransferCode.correction && orders?.has(userData128);
  if ((code === TransferCode.returned || isOfOrder) && bankAccountOf(booking) !== null) return true;
  return userData128 !== 0n && ((id ^ userData128) & ~REFUSALS_BITS) === REVERSED_BIT;
}

/**
 * Returns a booking's ISO 20022 bank transaction code. `isInternal` means that both sides are
 * customers.
 */
export function transactionCodeOf(
  booking: LineTransfer,
  isCredit: boolean,
  isInternal: boolean,
): [domain: string, family: string, subfamily: string] {
  if (depositLabelOf(booking) !== null) return ['LDAS', 'FTDP', OF_DEPOSITS[booking.code]!];
  const account = bankAccountOf(booking);
  if (account === OverdraftCode.overdraftInterest)
    return [
      'ACMT',
      isCredit ? 'MCOP' : 'MDOP',
      booking.code === TransferCode.loss ? 'ADJT' : 'INTR',
    ];
  if (account === OwnCode.corrections) return ['LDAS', 'CSLN', isCredit ? 'CAJT' : 'DAJT'];
  if (account !== null && account !== OwnCode.cash) {
    const isDraw = account === BorrowerCode.principal && booking.code === TransferCode.draw;
    return ['LDAS', 'CSLN', isDraw ? 'DDWN' : (OF_LOANS[account] ?? 'OTHR')];
  }
  // A reversal has the family of the payment that it reverses.
  if (isReversal(booking)) return ['PMNT', isCredit ? 'ICDT' : 'RCDT', 'RRTN'];
  return ['PMNT', isCredit ? 'RCDT' : 'ICDT', isInternal ? 'BOOK' : 'OTHR'];
}
