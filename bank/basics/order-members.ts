import type { Transfer } from '../../client/index.ts';
import { MARK, SPARE_MARK, TransferCode } from './chart.ts';

export type OrderTransfer = Pick<
  Transfer,
  'debitAccountId' | 'creditAccountId' | 'code' | 'userData128'
>;

/** Transfers with these codes may have the id of their order in `userData128`. */
const MEMBERS: readonly number[] = [
  TransferCode.draw,
  TransferCode.payment,
  TransferCode.correction,
  TransferCode.returned,
  TransferCode.paidIn,
  TransferCode.recovery,
];

/** Both accounts are of the kind that the bank creates. That is so for all transfers of an order. */
export function isWithinBank({ debitAccountId, creditAccountId }: OrderTransfer): boolean {
  const marks = [debitAccountId, creditAccountId].map((id) => BigInt.asUintN(16, id >> 16n));
  return marks.every((mark) => mark === MARK || mark === SPARE_MARK);
}

/**
 * Gives the id of the order that a transfer names, or null. Each transfer with a copy of an order's note
 * names it, except for the first, which has that id itself.
 */
export function orderIdOf(transfer: OrderTransfer): bigint | null {
  const { code, userData128 } = transfer;
  return userData128 !== 0n && MEMBERS.includes(code) && isWithinBank(transfer)
    ? userData128
    : null;
}
