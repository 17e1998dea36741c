import {
  BorrowerCode,
  NUMBERED_CODES,
  OverdraftCode,
  OwnCode,
  TransferCode,
} from '../basics/chart.ts';
import { type Booking, bankAccountOf, depositLabelOf } from './line.ts';

/**
 * ISO 20022 subfamily codes of loan bookings, by the code of the account that identifies the kind
 * of booking.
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
 * The bit in which the id of a reversal made as in docs/recipes/reversal.ts differs from the
 * original transfer's id.
 */
const REVERSED_BIT = 1n << 79n;
const REFUSALS_BITS = 0x7fffn << 64n;

/** Codes of the transfer of 0 that begins the reversal of a credit line's repayment. */
export const REVERSAL_CODES: readonly number[] = [
  TransferCode.reversal,
  TransferCode.reversal + NUMBERED_CODES,
];

/**
 * Whether a booking reverses an earlier one. `orders` has the ids of the transfers that begin
 * credit-line reversals (`REVERSAL_CODES`), by which their corrections are recognized.
 */
export function isReversal(booking: Booking, orders?: ReadonlySet<bigint>): boolean {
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
  booking: Booking,
  isCredit: boolean,
  isInternal: boolean,
): [domain: string, family: string, subfamily: string] {
  if (depositLabelOf(booking) !== null) return ['LDAS', 'FTDP', OF_DEPOSITS[booking.code]!];
  const account = bankAccountOf(booking);
  if (account === OverdraftCode.overdraftInterest) return ['ACMT', 'MDOP', 'INTR'];
  if (account === OwnCode.corrections) return ['LDAS', 'CSLN', isCredit ? 'CAJT' : 'DAJT'];
  if (account !== null && account !== OwnCode.cash) {
    const isDraw = account === BorrowerCode.principal && booking.code === TransferCode.draw;
    return ['LDAS', 'CSLN', isDraw ? 'DDWN' : (OF_LOANS[account] ?? 'OTHR')];
  }
  // A reversal has the family of the payment that it reverses.
  if (isReversal(booking)) return ['PMNT', isCredit ? 'ICDT' : 'RCDT', 'RRTN'];
  return ['PMNT', isCredit ? 'RCDT' : 'ICDT', isInternal ? 'BOOK' : 'OTHR'];
}
