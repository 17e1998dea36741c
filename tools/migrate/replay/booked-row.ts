import type { Transfer } from '../../../client/index.ts';
import type { BookRow, BookSide } from '../book/book.ts';
import { type PlannedTransfer, planTransfer } from './plan.ts';

const DATE = /^(\d{4})(\d{2})(\d{2})$/;

/**
 * Returns the customer of a replayed transfer, the customer's side, and the change of their
 * balance.
 */
export function customerOf({ creditAccountId, debitAccountId, amount }: Transfer): {
  readonly accountId: number;
  readonly side: BookSide;
  readonly change: bigint;
} {
  // The bank's internal accounts have 0 in the upper 64 bits, where a customer's have the
  // customer's number.
  const party = creditAccountId >> 64n;
  return party === 0n
    ? { accountId: Number(debitAccountId >> 64n), side: 'debit', change: -amount }
    : { accountId: Number(party), side: 'credit', change: amount };
}

/**
 * Returns the differences between a row and its booked transfer, described with the file's column
 * names. The recorded balance and the partner's account are not booked, and so not compared.
 */
export function changesOf(row: BookRow, booked: Transfer): string[] {
  const planned = planTransfer(row);
  const was = customerOf(booked);
  const changes: string[] = [];
  const compare = (column: string, before: string | number | bigint, now: string | number) => {
    if (`${before}` !== `${now}`) changes.push(`${column} was ${before}, is ${now}`);
  };
  compare('date', `${booked.userData32}`.replace(DATE, '$1-$2-$3'), row.date);
  compare('account_id', was.accountId, row.accountId);
  compare('side', was.side, row.side);
  compare('amount_haler', booked.amount, row.amount);
  if (booked.code !== planned.code || bankOf(booked, was.side) !== bankOf(planned, row.side)) {
    changes.push('operation, purpose or partner_bank differs');
  }
  return changes;
}

function bankOf(transfer: Transfer | PlannedTransfer, side: BookSide): bigint {
  return side === 'credit' ? transfer.debitAccountId : transfer.creditAccountId;
}
