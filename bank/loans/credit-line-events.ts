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
  /** Id that the caller gave the command. Set only for repayments and backdated draws. */
  readonly orderId?: bigint;
}

const ORDER_CODES: readonly number[] = [
  TransferCode.repayment,
  TransferCode.backdatedDraw,
  TransferCode.backdatedRepayment,
];

/**
 * Reads a credit line's history from its accounts, in the order of booking and without reversed
 * repayments. A backdated draw or repayment counts at the end of its value date.
 */
export async function creditLineEventsOf(loan: Loan, today: Day): Promise<CreditLineEvent[]> {
  const { client, controlRecords } = loan.institution;
  const read = (account: Parameters<Loan['account']>[0], code?: number) =>
    Array.fromAsync(client.statement(loan.account(account), code === undefined ? {} : { code }));
  const [onCurrent, onDebts] = await Promise.all([
    Promise.all(
      [...ORDER_CODES, TransferCode.reversal].map((code) =>
        read('current', code + codeOffsetOf(loan)),
      ),
    ),
    Promise.all(DEBTS.map((debt) => read(ACCOUNT_OF_DEBT[debt]))),
  ]);
  // Each of the bank's commands is followed by a transfer that takes the loan's next version. Read
  // those last, so that each command found above has its own.
  const records = await read('undrawn', TransferCode.turn);
  const starts = new Set(
    records.filter((row) => isVersionRecord(loan, row)).map((row) => row.timestamp - 1n),
  );
  const heads = onCurrent.flat().filter(({ timestamp }) => starts.has(timestamp));
  const orders = new Set(heads.map(({ id }) => id));
  const reversals = heads.filter(({ code }) => code === TransferCode.reversal + codeOffsetOf(loan));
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
 * Whether a transfer from cash to the current account begins one of the bank's commands on this
 * loan, such as a repayment. Any program may book such a transfer, but only the bank's is directly
 * followed by the transfer of 0 that takes the loan's next version number.
 */
export async function beginsOrder(loan: Loan, { timestamp }: AccountTransfer): Promise<boolean> {
  const query = { code: TransferCode.turn, from: timestamp + 1n, to: timestamp + 1n };
  const { client } = loan.institution;
  const { transfers } = await client.accountTransfers(loan.account('undrawn'), query);
  return transfers.some((row) => isVersionRecord(loan, row));
}

function isVersionRecord(loan: Loan, { id }: AccountTransfer): boolean {
  return isDerivedFrom(id, loan.openedOn);
}

/**
 * Whether a transfer on one of a credit line's debt accounts is a result that replaying its history
 * computes again, and so must not be an input of the replay. Examples are interest charges, and the
 * payments made by the repayments whose ids are in `orders`.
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
 * Converts a transfer on one of a credit line's debt accounts into an event for replay: a draw,
 * fee, waiver or another program's transfer. Null for a pending or voiding transfer.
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
 * Decodes a credit line's repayment or backdated draw from the first transfer of its command,
 * booked on `day`. Null if the command is a reversal.
 */
export function orderEventIn(loan: Loan, row: AccountTransfer, day: Day): CreditLineEvent | null {
  const kind = row.code - codeOffsetOf(loan);
  if (!ORDER_CODES.includes(kind)) return null;
  assert(
    row.amount === 0n || row.amount === row.userData128,
    'only part of a repayment was paid in',
  );
  // Clamp the value date, because it may be the bank's first business day, which has since been
  // corrected.
  const named = Math.min(Math.max(row.userData32, loan.contract.firstDay), day);
  return {
    day: kind === TransferCode.repayment ? day : named,
    kind: kind === TransferCode.backdatedDraw ? 'draw' : 'repayment',
    amount: row.userData128,
    orderId: row.id,
  };
}

/**
 * Returns the offset that is added to the transfer codes of a credit line's repayments, corrections
 * and reversals. It is 0 for the borrower's default line (number 0), which sets its transfers apart
 * from those of further lines on the shared current account.
 */
export function codeOffsetOf({ number }: Loan): number {
  return number === 0 ? 0 : NUMBERED_CODES;
}
