import { inParallel } from '../../bank/basics/in-parallel.ts';
import {
  type Day,
  formatDay,
  type Institution,
  type Loan,
  TransferCode,
} from '../../bank/index.ts';
import { DEPOSIT_CODES, type Order, PRODUCTS } from './plan.ts';

/** The order was sent with this id while this day was being closed. */
export interface Sent extends Order {
  readonly id: bigint;
  readonly closing: Day;
}

export interface Books {
  /** Each line is an order, with the day that the books give it. */
  readonly orders: readonly string[];
  readonly afterCut: number;
  /** These three have the form of the lines that interest.py prints. */
  readonly charges: readonly string[];
  readonly totals: readonly string[];
  readonly otherTotals: readonly string[];
  /** The credit lines have earned this. */
  readonly interest: bigint;
}

export const ORDERS_HEADER = 'borrower,day,kind,amount,last_closed_day';
const LOANS_AT_ONCE = 64;

/** Reads all charges and totals, and on which day each order was booked. */
export async function readBooks(
  institution: Institution,
  loans: readonly Loan[],
  sent: readonly Sent[],
): Promise<Books> {
  const { client, controlRecords, firstDay } = institution;
  const today = await institution.today();
  const byBorrower = Map.groupBy(sent, ({ borrower }) => loans[borrower]!);
  // Old rows of current accounts may be archived.
  const refunds = Map.groupBy(
    await Array.fromAsync(
      client.statement(institution.own('accrued'), { code: TransferCode.refund }),
    ),
    ({ creditAccountId }) => creditAccountId,
  );
  const lines = new Map<Sent, string>();
  const charges: string[] = [];
  let afterCut = 0;
  await inParallel(loans, LOANS_AT_ONCE, async (loan) => {
    const own = byBorrower.get(loan) ?? [];
    const charged = await Array.fromAsync(
      client.statement(loan.account('interestDue'), { code: TransferCode.charge }),
    );
    // A charge below 0 is one of 0, which a refund follows.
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
      // A repayment that overlaps a cut may have seen the day before still open.
      // Its own charge is the third transfer of its chain, after the mark of its turn.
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
  const ofLines = totals.filter(({ userData32 }) => userData32 <= PRODUCTS);
  return {
    orders: sent.map((order) => lines.get(order)!),
    afterCut,
    charges,
    totals: ofLines.map(lineOf),
    otherTotals: [...totals.filter(({ userData32 }) => userData32 > PRODUCTS), ...costs].map(
      lineOf,
    ),
    interest: ofLines.reduce((sum, { amount }) => sum + amount, 0n),
  };
}
