import { inParallel } from '../../bank/basics/in-parallel.ts';
import {
  type Day,
  formatDay,
  type Institution,
  type Loan,
  TransferCode,
} from '../../bank/index.ts';
import { DEPOSIT_CODES, type DemoOrder, LINE_PRODUCTS } from './plan.ts';

/**
 * A draw or repayment that was sent with the order id `id` while the business day `closing` was
 * being closed.
 */
export interface SentOrder extends DemoOrder {
  readonly id: bigint;
  readonly closing: Day;
}

export interface BookedLines {
  /**
   * One CSV line for each draw or repayment, with the business day on which it was booked.
   * ORDERS_HEADER names the columns.
   */
  readonly orders: readonly string[];
  /** Number of orders that were sent while a day was closing and were booked on the next day. */
  readonly afterCut: number;
  /** The interest charges of the credit lines, in the CSV format that interest.py prints. */
  readonly charges: readonly string[];
  /**
   * The daily interest totals of the credit-line products, in the CSV format that interest.py
   * prints.
   */
  readonly totals: readonly string[];
  /**
   * The daily interest totals of instalment loans and deposits, in the CSV format that interest.py
   * prints.
   */
  readonly otherTotals: readonly string[];
  /** Total interest earned on the credit lines, in minor units. */
  readonly interest: bigint;
}

export const ORDERS_HEADER = 'borrower,day,kind,amount,last_closed_day';
const LOANS_AT_ONCE = 64;

/**
 * Reads from the ledger the credit lines' interest charges, all daily interest totals, and the
 * business day on which each order was booked.
 */
export async function readBooks(
  institution: Institution,
  loans: readonly Loan[],
  sent: readonly SentOrder[],
): Promise<BookedLines> {
  const { client, controlRecords, firstDay } = institution;
  const today = await institution.today();
  const byBorrower = Map.groupBy(sent, ({ borrower }) => loans[borrower]!);
  // Read refunds from the bank's side, because old rows of current accounts may be archived.
  const refunds = Map.groupBy(
    await Array.fromAsync(
      client.statement(institution.own('accrued'), { code: TransferCode.refund }),
    ),
    ({ creditAccountId }) => creditAccountId,
  );
  const lines = new Map<SentOrder, string>();
  const charges: string[] = [];
  let afterCut = 0;
  await inParallel(loans, LOANS_AT_ONCE, async (loan) => {
    const own = byBorrower.get(loan) ?? [];
    const charged = await Array.fromAsync(
      client.statement(loan.account('interestDue'), { code: TransferCode.charge }),
    );
    // A negative charge is booked as a charge of 0 followed by a refund.
    const amounts = charged.map(({ amount }) => amount);
    for (const refund of refunds.get(loan.account('current')) ?? [])
      amounts[charged.findLastIndex(({ timestamp }) => timestamp < refund.timestamp)]! -=
        refund.amount;
    for (const [i, { userData32 }] of charged.entries())
      charges.push(`charge,${loan.party},${formatDay(userData32)},${amounts[i]}`);
    const booked = own.length === 0 ? [] : await client.lookupTransfers(own.map(({ id }) => id));
    for (const order of own) {
      const { timestamp } = booked.find(({ id }) => id === order.id)!;
      const day = await controlRecords.dayOf(loan.unit, timestamp, firstDay, today);
      if (day > order.closing) afterCut += 1;
      // A repayment that races with a day's close may have seen the previous day as still open. Its
      // interest charge is the third transfer of its chain, after the version record.
      const seen = charged.findLast((charge) => charge.timestamp <= timestamp + 2n)?.userData32;
      const lastClosed = order.kind === 'draw' ? '' : formatDay(seen ?? firstDay - 1);
      lines.set(order, [loan.party, formatDay(day), order.kind, order.amount, lastClosed].join());
    }
  });
  const income = institution.own('interestIncome');
  const totals = await Array.fromAsync(
    client.statement(income, { code: TransferCode.total }),
    (row) => ({ ...row, amount: row.creditAccountId === income ? row.amount : -row.amount }),
  );
  const expense = institution.coded('expense', DEPOSIT_CODES.expense);
  const costs = await Array.fromAsync(client.statement(expense, { code: TransferCode.total }));
  const lineOf = ({ userData32: product, userData128, amount }: (typeof totals)[number]) =>
    `total,${product},${formatDay(Number(BigInt.asUintN(32, userData128)))},${amount}`;
  const ofLines = totals.filter(({ userData32 }) => userData32 <= LINE_PRODUCTS);
  return {
    orders: sent.map((order) => lines.get(order)!),
    afterCut,
    charges,
    totals: ofLines.map(lineOf),
    otherTotals: [...totals.filter(({ userData32 }) => userData32 > LINE_PRODUCTS), ...costs].map(
      lineOf,
    ),
    interest: ofLines.reduce((sum, { amount }) => sum + amount, 0n),
  };
}
