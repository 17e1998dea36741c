import assert from 'node:assert/strict';
import { type AccountTransfer, TransferFlag } from '../../client/index.ts';
import { NUMBERED_CODES, TransferCode } from '../basics/chart.ts';
import type { Day } from '../basics/dates.ts';
import { isDerivedFrom } from '../basics/derived-id.ts';
import type { LineEvent } from '../interest/line-replay.ts';
import { DEBTS, type Debt } from '../interest/terms.ts';
import { isCharge } from './charged.ts';
import { ACCOUNT_OF_DEBT, isCorrection, type Loan } from './loan.ts';

export interface CreditLineEvent extends LineEvent {
  /** True if another program changed the principal, without changing the available credit. */
  readonly isForeign?: boolean;
  /** Id of the loan order, for repayments and backdated orders only. */
  readonly orderId?: bigint;
}

const ORDER_CODES: readonly number[] = [
  TransferCode.repayment,
  TransferCode.backdatedDraw,
  TransferCode.backdatedRepayment,
];

/**
 * Reads a credit line's history from its accounts, in the order of booking and without reversed
 * repayments. A backdated order counts at the end of its value date.
 */
export async function creditLineEventsOf(loan: Loan, today: Day): Promise<CreditLineEvent[]> {
  const { client, controlRecords } = loan.institution;
  const read = (account: Parameters<Loan['account']>[0], code?: number) =>
    Array.fromAsync(client.statement(loan.account(account), code === undefined ? {} : { code }));
  const [onCurrent, onDebts] = await Promise.all([
    Promise.all(
      [...ORDER_CODES, TransferCode.reversal].map((code) => read('current', code + offsetOf(loan))),
    ),
    Promise.all(DEBTS.map((debt) => read(ACCOUNT_OF_DEBT[debt]))),
  ]);
  // Read the version records last, so that each order found above has its record.
  const records = await read('undrawn', TransferCode.turn);
  const starts = new Set(
    records.filter((row) => isVersionRecord(loan, row)).map((row) => row.timestamp - 1n),
  );
  const heads = onCurrent.flat().filter(({ timestamp }) => starts.has(timestamp));
  const orders = new Set(heads.map(({ id }) => id));
  const reversals = heads.filter(({ code }) => code === TransferCode.reversal + offsetOf(loan));
  const reversed = new Set(reversals.map(({ userData128 }) => userData128));
  const rows = [
    ...heads.filter(({ id }) => !reversed.has(id)).map((row) => ({ row, debt: null })),
    ...DEBTS.flatMap((debt, i) =>
      onDebts[i]!.filter((row) => !isComputed(loan, row, orders)).map((row) => ({ row, debt })),
    ),
  ].sort((a, b) => Number(a.row.bookedTimestamp - b.row.bookedTimestamp));
  const events: CreditLineEvent[] = [];
  for (const { row, debt } of rows) {
    const day = await controlRecords.dayOf(
      loan.unit,
      row.bookedTimestamp,
      loan.contract.firstDay,
      today,
    );
    const event = debt === null ? orderEventIn(loan, row, day) : changeIn(loan, debt, row, day);
    if (event !== null) events.push(event);
  }
  return events;
}

/**
 * Whether a transfer from cash to the current account is the first of one of the bank's loan
 * orders. Any program may book such a transfer, but only the bank's is directly followed by the
 * loan's version record.
 */
export async function isHead(loan: Loan, { timestamp }: AccountTransfer): Promise<boolean> {
  const query = { code: TransferCode.turn, from: timestamp + 1n, to: timestamp + 1n };
  const { client } = loan.institution;
  const { transfers } = await client.accountTransfers(loan.account('undrawn'), query);
  return transfers.some((row) => isVersionRecord(loan, row));
}

function isVersionRecord(loan: Loan, { id }: AccountTransfer): boolean {
  return isDerivedFrom(id, loan.openedOn);
}

/**
 * Whether a transfer on a debt account is one that a replay computes itself, such as a charge or a
 * payment of one of `orders`, and so is no input event.
 */
function isComputed(loan: Loan, row: AccountTransfer, orders: ReadonlySet<bigint>): boolean {
  const { code, debitAccountId, creditAccountId, flags, userData128 } = row;
  const passes = (name: 'losses' | 'accrued') =>
    [debitAccountId, creditAccountId].includes(loan.institution.own(name));
  if (code === TransferCode.payment && debitAccountId === loan.account('current')) {
    // A refund of interest pays the interest that is due.
    const isRefund =
      (flags & TransferFlag.balancingCredit) !== 0 &&
      creditAccountId === loan.account('interestDue');
    return isRefund || orders.has(userData128);
  }
  // A credit line accepts corrections only after its write-off is undone, so losses cancel out.
  if (code === TransferCode.loss) return passes('losses');
  const isAtOnce = code === TransferCode.backdatedCharge && passes('accrued');
  return isAtOnce || isCharge(row) || isCorrection(loan, row);
}

/**
 * Returns the event for a draw, fee, waiver or foreign transfer, each of which changes one debt by
 * its amount. Null for a pending or voiding transfer.
 */
function changeIn(loan: Loan, debt: Debt, row: AccountTransfer, day: Day): CreditLineEvent | null {
  const { code, debitAccountId, creditAccountId, flags, userData128 } = row;
  if ((flags & (TransferFlag.pending | TransferFlag.voidPendingTransfer)) !== 0) return null;
  const amount = debitAccountId === loan.account(ACCOUNT_OF_DEBT[debt]) ? row.amount : -row.amount;
  if (debt === 'fees') return { day, kind: 'fee', amount };
  if (debt === 'principal') {
    const isForeign = code !== TransferCode.draw || creditAccountId !== loan.account('current');
    return { day, kind: 'draw', amount, isForeign };
  }
  const isRepricing =
    code === TransferCode.repriced && creditAccountId === loan.institution.own('interestIncome');
  return { day, kind: 'interest', amount: isRepricing ? BigInt.asIntN(128, userData128) : amount };
}

/**
 * Decodes a repayment or backdated order of a credit line from its first transfer, booked on `day`.
 * Null for a reversal.
 */
export function orderEventIn(loan: Loan, row: AccountTransfer, day: Day): CreditLineEvent | null {
  const kind = row.code - offsetOf(loan);
  if (!ORDER_CODES.includes(kind)) return null;
  assert(
    row.amount === 0n || row.amount === row.userData128,
    'all of an offer is paid in, or none',
  );
  // A correction's value date may be a first day that has since been corrected.
  const named = Math.min(Math.max(row.userData32, loan.contract.firstDay), day);
  return {
    day: kind === TransferCode.repayment ? day : named,
    kind: kind === TransferCode.backdatedDraw ? 'draw' : 'repayment',
    amount: row.userData128,
    orderId: row.id,
  };
}

/**
 * Returns what is added to the transfer codes of a credit line's orders: 0 for line 0, an offset
 * for numbered lines.
 */
export function offsetOf({ number }: Loan): number {
  return number === 0 ? 0 : NUMBERED_CODES;
}
