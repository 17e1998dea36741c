import { isDeepStrictEqual } from 'node:util';
import {
  ArchivedError,
  formatId,
  type NewTransfer,
  type Note,
  noteProblem,
  type Transfer,
  TransferFlag,
} from '../../client/index.ts';
import { orderIdOf, TransferCode } from '../basics/chart.ts';
import { type Day, formatDay } from '../basics/dates.ts';
import { BankError } from '../basics/error.ts';
import { findRow } from '../basics/find-row.ts';
import type { Facility } from './facility.ts';
import { assertAmount, idUsed } from './loan.ts';

// A command on a loan (an order), such as a repayment, is one atomic chain of transfers in the
// loan's unit. Its first transfer (`head`) is the idempotency record: it has the caller's id, and
// depends only on the request. So the ledger books an order once, and a retry can be compared with
// it.

/**
 * Remittance information that a caller can attach to a command on a loan, such as a repayment. The
 * bank sets its value date.
 */
export type OrderNote = Omit<Note, 'valueDay' | 'erased' | 'archived'>;

/**
 * A command on a loan, with its amount in minor units. Choose `id` before the first attempt and
 * reuse it for retries: it is booked only once.
 */
export interface Order {
  readonly id: bigint;
  readonly amount: bigint;
  /**
   * Remittance information, attached to each of the command's transfers that moves money on the
   * current account, or else to its first transfer. The client's `eraseNotes` with the command's id
   * erases all copies.
   */
  readonly note?: OrderNote | undefined;
}

export interface Receipt {
  /**
   * False if an earlier attempt with the same id booked the command. The other fields then describe
   * that booking.
   */
  readonly isNew: boolean;
  /** The business day for which the command counts: its value date. */
  readonly day: Day;
}

/** The receipt of a waiver, refund or reversal, with its amount in minor units. */
export type AmountReceipt = Receipt & { readonly amount: bigint };

export interface BookedOrder {
  readonly isNew: boolean;
  /** Ledger timestamp of the command's first transfer. */
  readonly timestamp: bigint;
  /**
   * The transfers that the command booked. If an earlier attempt booked it, at least those on the
   * current account.
   */
  readonly transfers: readonly NewTransfer[];
}

const ID_MAX = 2n ** 128n - 2n;
/**
 * Upper bound on the transfers that one command on a loan books on one account, including refunds
 * of interest. A retry reads this many to find the earlier result.
 */
const ORDER_ROWS_MAX = 32;
const HEAD_FIELDS = [
  'debitAccountId',
  'creditAccountId',
  'amount',
  'code',
  'userData128',
  'userData64',
  'userData32',
] as const;

/**
 * Returns a transfer of 0 on the loan's account for undrawn credit that only stores data. Most
 * commands on a loan begin with one that has the caller's id, for idempotency.
 */
export function dataRecord(
  loan: Facility,
  code: number,
  id: bigint,
  userData128: bigint,
): NewTransfer {
  const granted = loan.institution.own('granted');
  return { ...loan.transfer(code, granted, loan.account('undrawn'), 0n), id, userData128 };
}

export function assertOrder({ id, amount, note }: Order): void {
  assertAmount('amount', amount);
  assertId('id', id);
  assertNote(note);
}

export function assertId(field: string, id: bigint): void {
  if (id < 1n || id > ID_MAX) throw new BankError('bad_input', `${field}: must be 1 to 2^128-2`);
}

export function assertNote(note: Note | undefined): void {
  if (note === undefined) return;
  const problem = note?.valueDay
    ? { field: 'valueDay', text: 'the bank sets it; leave it out' }
    : noteProblem(note);
  if (problem === null) return;
  throw new BankError('bad_input', `note${problem.field && `.${problem.field}`}: ${problem.text}`);
}

/** Whether remittance information (a note) has any content. An empty note counts as none. */
export function hasContent(note: OrderNote | undefined): note is OrderNote {
  return contentOf(note).some((part) => part !== '');
}

/**
 * Attaches a command's remittance information (`note`) to those of its transfers that move money on
 * the current account, or else to the first. The first transfer must have the command's id.
 */
export function withNote(
  loan: Facility,
  transfers: readonly NewTransfer[],
  note: OrderNote | undefined,
  valueDay: Day,
): readonly NewTransfer[] {
  if (!hasContent(note)) return transfers;
  const current = loan.account('current');
  const seen = transfers.filter(
    (one) => one.amount > 0n && [one.debitAccountId, one.creditAccountId].includes(current),
  );
  const head = transfers[0]!;
  const dated = { ...note, valueDay: formatDay(valueDay) };
  return transfers.map((one) => {
    if (!(seen.length > 0 ? seen : [head]).includes(one)) return one;
    return { ...one, note: dated, ...(one !== head && { userData128: head.id }) };
  });
}

/**
 * Whether the id of `head`, the first transfer of a command on a loan, is already taken. It probes
 * by sending that transfer with an invalid timeout: the ledger checks the id first, then refuses it
 * without using up the id. That needs only the loan's unit, whereas a lookup needs all units.
 */
export async function isIdBooked(loan: Facility, head: NewTransfer): Promise<boolean> {
  return isTaken(await statusOfId(loan, head));
}

async function statusOfId({ institution }: Facility, head: NewTransfer): Promise<string> {
  return (await institution.client.transfer({ ...head, timeout: 1 })).status;
}

/**
 * Whether a transfer's result status means that its id may be booked already. `id_too_old` means
 * that the id's time is in the archived past, so only the loan's statement can show whether it is.
 */
export function isTaken(status: string): boolean {
  return status.startsWith('exists') || status === 'id_too_old';
}

/**
 * For a retried command on a loan, reads what the earlier attempt booked under the id of its first
 * transfer (`head`). Throws `id_used` if that was another command, or had other remittance
 * information (`note`). The notes' value dates may differ, because a retry may come after midnight.
 */
export async function bookedBefore(
  loan: Facility,
  head: NewTransfer,
  note: OrderNote | undefined,
  existing?: Transfer,
): Promise<BookedOrder> {
  const { client } = loan.institution;
  const { id, code, debitAccountId, creditAccountId } = head;
  const account = debitAccountId >> 64n === loan.party ? debitAccountId : creditAccountId;
  const first =
    existing ?? (await findRow(client, account, { code, reversed: true }, (row) => row.id === id));
  if (first === undefined && (await statusOfId(loan, head)) === 'id_too_old')
    throw new BankError(
      'id_too_old',
      `id: ${formatId(id)} is from before the archive horizon, and the loan has no such order; use a new id`,
    );
  if (
    first === undefined ||
    HEAD_FIELDS.some((one) => BigInt(first[one]) !== BigInt(head[one] ?? 0))
  )
    throw idUsed(id, 'used for something else');
  const { timestamp } = first;
  const seenOn = code === TransferCode.fee ? account : loan.account('current');
  const { transfers: rows } = await client
    .accountTransfers(
      (first.flags & TransferFlag.noted) !== 0 && first.amount === 0n ? account : seenOn,
      { from: timestamp, limit: ORDER_ROWS_MAX, notes: hasContent(note) },
    )
    .catch((error: unknown) => {
      if (!(error instanceof ArchivedError)) throw error;
      const text = `id: the order ${formatId(id)} was booked, and its receipt is archived; don't send it again`;
      throw new BankError('archived', text);
    });
  const transfers = rows.filter((row) => row.id === id || orderIdOf(row) === id);
  const noted = transfers.find(({ flags }) => (flags & TransferFlag.noted) !== 0);
  const isSame =
    noted === undefined || !hasContent(note)
      ? noted === undefined && !hasContent(note)
      : noted.note?.erased || isDeepStrictEqual(contentOf(noted.note), contentOf(note));
  if (!isSame) throw idUsed(id, 'used with another note');
  return { isNew: false, timestamp, transfers };
}

function contentOf(note: OrderNote = {}): string[] {
  const { reference = '', text = '', partyName = '', partyAccount = '', metadata = {} } = note;
  const pairs = Object.keys(metadata)
    .sort()
    .flatMap((key) => [key, metadata[key]!]);
  // Servers store a long printed IBAN without its spaces.
  return [reference, text, partyName, partyAccount.replace(/\p{Zs}/gu, ''), ...pairs];
}
