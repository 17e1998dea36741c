import { formatId } from '../../client/index.ts';
import { TransferCode } from '../basics/chart.ts';
import { BankError } from '../basics/error.ts';
import { findRow } from '../basics/find-row.ts';
import { dayOfBooking } from '../institution/calendar.ts';
import { replayLine } from '../interest/line-replay.ts';
import { recoveredAt, recoveryReversal } from './claim.ts';
import { readCredit } from './credit.ts';
import {
  beginsOrder,
  type CreditLineEvent,
  codeOffsetOf,
  creditLineEventsOf,
  orderEventIn,
} from './credit-line-events.ts';
import { differenceOf } from './difference.ts';
import { bookDraft, type LineState, withLineCode } from './draft.ts';
import type { Loan } from './loan.ts';
import type { AmountReceipt, OrderNote } from './order.ts';
import { repriceLine } from './reprice.ts';

export interface Reversal {
  readonly id: bigint;
  /** Id of the repayment to reverse, which may be a backdated one. */
  readonly repaymentId: bigint;
  readonly note?: OrderNote | undefined;
}

/**
 * Reverses a credit line's repayment, by replaying the line with and without it and booking the
 * difference.
 */
export async function reverseOnLine(
  loan: Loan,
  { id, repaymentId, note }: Reversal,
): Promise<AmountReceipt> {
  const { day, amount, paidIn, timestamp } = await findRepayment(loan, repaymentId);
  const { claim } = await readCredit(loan);
  const recovered = claim === null ? null : await recoveredAt(loan, timestamp);
  const { contract } = loan;
  const [cash, current] = [loan.institution.own('cash'), loan.account('current')];
  const record = loan.transfer(TransferCode.reversal, cash, current, 0n);
  const head = withLineCode(loan, { ...record, id, userData128: repaymentId });
  // Apply retroactive rates first. Applied afterwards, they would count this command a second time.
  await repriceLine(loan, await loan.institution.present());
  const sequel = async (state: LineState) => {
    const events = await creditLineEventsOf(loan, state.today);
    const others = events.filter(({ orderId }) => orderId !== repaymentId);
    if (others.length === events.length) return alreadyReversed(repaymentId);
    const replay = (all: readonly CreditLineEvent[]) =>
      replayLine(state.terms, contract, all, contract.firstDay, state.today);
    const returned = loan.transfer(TransferCode.returned, current, cash, paidIn);
    return [
      ...(recovered === null
        ? differenceOf(loan, state, { id, day }, replay(events), replay(others))
        : recoveryReversal(loan, id, recovered)),
      ...(paidIn > 0n ? [{ ...returned, userData128: id }] : []),
    ];
  };
  const mayFollowWriteOff = recovered !== null;
  const draft = { what: 'the reversal', head, note, day, mayFollowWriteOff, build: sequel };
  const { isNew } = await bookDraft(loan, draft);
  return { isNew, day, amount };
}

async function findRepayment(
  loan: Loan,
  id: bigint,
): Promise<CreditLineEvent & { paidIn: bigint; timestamp: bigint }> {
  const { institution, unit } = loan;
  const isMeant = (row: { readonly id: bigint }) => row.id === id;
  // Filter by code, because transfers with other codes may be archived.
  for (const code of [TransferCode.repayment, TransferCode.backdatedRepayment]) {
    const query = { reversed: true, side: 'credits', code: code + codeOffsetOf(loan) } as const;
    const row = await findRow(institution.client, loan.account('current'), query, isMeant);
    if (row === undefined || !(await beginsOrder(loan, row))) continue;
    const event = orderEventIn(loan, row, await dayOfBooking(institution, unit, row.timestamp));
    if (event?.kind === 'repayment')
      return { ...event, paidIn: row.amount, timestamp: row.timestamp };
  }
  throw repaymentUnknown(loan, id);
}

export function alreadyReversed(id: bigint): BankError {
  return new BankError(
    'already_reversed',
    `repayment: ${formatId(id)} was reversed under another id; nothing more is needed`,
  );
}

export function repaymentUnknown(loan: Loan, id: bigint): BankError {
  return new BankError(
    'repayment_unknown',
    `repayment: borrower ${formatId(loan.party)} has no repayment ${formatId(id)}; give the id with which it was booked`,
  );
}
