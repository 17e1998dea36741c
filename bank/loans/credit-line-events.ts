import assert from 'node:assert/strict';
import { type AccountTransfer, TransferFlag } from '../../client/index.ts';
import { NUMBERED_CODES, TransferCode } from '../basics/chart.ts';
import type { Day } from '../basics/dates.ts';
import { isDerivedFrom } from '../basics/derived-id.ts';
import type { LineEvent } from '../interest/as-if.ts';
import { DEBTS, type Debt } from '../interest/terms.ts';
import { isCharge } from './charged.ts';
import { ACCOUNT_OF_DEBT, isCorrection, type Loan } from './loan.ts';

export interface CreditLineEvent extends LineEvent {
  /** Another program has changed the principal, and not the credit that is left. */
  readonly isForeign?: boolean;
  /** Repayments and corrections have this. */
  readonly orderId?: bigint;
}

const OFFERS: readonly number[] = [
  TransferCode.repayment,
  TransferCode.backdatedDraw,
  TransferCode.backdatedRepayment,
];

/**
 * Reads what the borrower has done, without the repayments that were reversed. Earlier corrections
 * count at the end of their days.
 */
export async function creditLineEventsOf(loan: Loan, today: Day): Promise<CreditLineEvent[]> {
  const { client, controlRecords } = loan.institution;
  const read = (account: Parameters<Loan['account']>[0], code?: number) =>
    Array.fromAsync(client.statement(loan.account(account), code === undefined ? {} : { code }));
  const [onCurrent, onDebts] = await Promise.all([
    Promise.all(
      [...OFFERS, TransferCode.reversal].map((code) => read('current', code + offsetOf(loan))),
    ),
    Promise.all(DEBTS.map((debt) => read(ACCOUNT_OF_DEBT[debt]))),
  ]);
  // The marks are read last, so that no head lacks its own.
  const marks = await read('undrawn', TransferCode.turn);
  const starts = new Set(marks.filter((row) => isMark(loan, row)).map((row) => row.timestamp - 1n));
  const heads = onCurrent.flat().filter(({ timestamp }) => starts.has(timestamp));
  const orders = new Set(heads.map(({ id }) => id));
  const reversals = heads.filter(({ code }) => code === TransferCode.reversal + offsetOf(loan));
  const reversed = new Set(reversals.map(({ userData128 }) => userData128));
  const rows = [
    ...heads.filter(({ id }) => !reversed.has(id)).map((row) => ({ row, debt: null })),
    ...DEBTS.flatMap((debt, i) =>
      onDebts[i]!.filter((row) => !isWorkedOut(loan, row, orders)).map((row) => ({ row, debt })),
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
    const event = debt === null ? offerIn(loan, row, day) : changeIn(loan, debt, row, day);
    if (event !== null) events.push(event);
  }
  return events;
}

/**
 * An order on a credit line begins between cash and the current account, where any program may book the
 * same. Only the bank's own is followed at once by the mark of the loan's version.
 */
export async function isHead(loan: Loan, { timestamp }: AccountTransfer): Promise<boolean> {
  const query = { code: TransferCode.turn, from: timestamp + 1n, to: timestamp + 1n };
  const { client } = loan.institution;
  const { transfers } = await client.accountTransfers(loan.account('undrawn'), query);
  return transfers.some((row) => isMark(loan, row));
}

function isMark(loan: Loan, { id }: AccountTransfer): boolean {
  return isDerivedFrom(id, loan.openedOn);
}

/** True for the bank's rows on a debt that the course works out by itself, from the offers with these ids. */
function isWorkedOut(loan: Loan, row: AccountTransfer, orders: ReadonlySet<bigint>): boolean {
  const { code, debitAccountId, creditAccountId, flags, userData128 } = row;
  const passes = (name: 'losses' | 'accrued') =>
    [debitAccountId, creditAccountId].includes(loan.institution.own(name));
  if (code === TransferCode.payment && debitAccountId === loan.account('current')) {
    // A refund pays the interest that is due.
    const isRefund =
      (flags & TransferFlag.balancingCredit) !== 0 &&
      creditAccountId === loan.account('interestDue');
    return isRefund || orders.has(userData128);
  }
  // A line takes corrections only once its write-off is undone.
  if (code === TransferCode.loss) return passes('losses');
  const isAtOnce = code === TransferCode.backdatedCharge && passes('accrued');
  return isAtOnce || isCharge(row) || isCorrection(loan, row);
}

/** Draws, fees, waivers and all that other programs post change one debt by their amount. */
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

/** `row` is the head of an order. Gives null for a reversal. */
export function offerIn(loan: Loan, row: AccountTransfer, day: Day): CreditLineEvent | null {
  const kind = row.code - offsetOf(loan);
  if (!OFFERS.includes(kind)) return null;
  assert(
    row.amount === 0n || row.amount === row.userData128,
    'all of an offer is paid in, or none',
  );
  // The day that a correction names may be a first day that was corrected since.
  const named = Math.min(Math.max(row.userData32, loan.contract.firstDay), day);
  return {
    day: kind === TransferCode.repayment ? day : named,
    kind: kind === TransferCode.backdatedDraw ? 'draw' : 'repayment',
    amount: row.userData128,
    orderId: row.id,
  };
}

export function offsetOf({ number }: Loan): number {
  return number === 0 ? 0 : NUMBERED_CODES;
}
