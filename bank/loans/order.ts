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
import { assertAmount, type Loan } from './loan.ts';

// An order is one chain in the loan's unit. Its first transfer, the head, has the caller's id and
// follows from the request alone. So the ledger books an order once, and a retry can be compared.

/** The bank sets the value day. */
export type OrderNote = Omit<Note, 'valueDay' | 'erased' | 'archived'>;

/** The id is chosen before the first try and kept for every retry: what has it is booked once. */
export interface Order {
  readonly id: bigint;
  readonly amount: bigint;
  /**
   * Each transfer of the order that moves money on the current account gets it, or else the first.
   * `eraseNotes` with the order's id erases all these copies.
   */
  readonly note?: OrderNote | undefined;
}

export interface Receipt {
  /** False if an earlier try has booked the order. The other fields are then those of that try. */
  readonly isNew: boolean;
  /** The order counts for this business day. */
  readonly day: Day;
}

/** The receipt of a waiver, refund or reversal, with its amount in minor units. */
export type AmountReceipt = Receipt & { readonly amount: bigint };

export interface BookedOrder {
  readonly isNew: boolean;
  /** The head was booked at this time. */
  readonly timestamp: bigint;
  /** These include the order's transfers on the current account. */
  readonly transfers: readonly NewTransfer[];
}

const ID_MAX = 2n ** 128n - 2n;
/** No order has more rows on one account, with the refunds of the charges in its chain. */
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

/** Most orders that move no money at first begin with this transfer of 0, which the version's mark follows. */
export function recordOf(loan: Loan, code: number, id: bigint, userData128: bigint): NewTransfer {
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

/** An empty note is the same as none. */
export function hasContent(note: OrderNote | undefined): note is OrderNote {
  return contentOf(note).some((part) => part !== '');
}

/** Puts the note where the customer sees the order. The first transfer must be the head. */
export function withNote(
  loan: Loan,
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
 * Asks the loan's unit whether it knows the head's id, where a look-up would need all units. The
 * ledger checks the id first, and then refuses a timeout on a plain transfer without using the id up.
 */
export async function isIdBooked(loan: Loan, head: NewTransfer): Promise<boolean> {
  return isTaken(await statusOfId(loan, head));
}

async function statusOfId({ institution }: Loan, head: NewTransfer): Promise<string> {
  return (await institution.client.transfer({ ...head, timeout: 1 })).status;
}

/** The ledger can't tell whether an id that is too old was booked, but the loan's rows can. */
export function isTaken(status: string): boolean {
  return status.startsWith('exists') || status === 'id_too_old';
}

/**
 * Reads what an earlier try has booked under the head's id, and throws `id_used` if that was another
 * order or had another note. The value days may differ, since a retry may come after midnight.
 */
export async function bookedBefore(
  loan: Loan,
  head: NewTransfer,
  note: OrderNote | undefined,
  known?: Transfer,
): Promise<BookedOrder> {
  const { client } = loan.institution;
  const { id, code, debitAccountId, creditAccountId } = head;
  const account = debitAccountId >> 64n === loan.party ? debitAccountId : creditAccountId;
  const first =
    known ?? (await findRow(client, account, { code, reversed: true }, (row) => row.id === id));
  if (first === undefined && (await statusOfId(loan, head)) === 'id_too_old')
    throw new BankError(
      'id_too_old',
      `id: ${formatId(id)} is from before the horizon, and the loan has no such order; use a new one`,
    );
  if (
    first === undefined ||
    HEAD_FIELDS.some((one) => BigInt(first[one]) !== BigInt(head[one] ?? 0))
  )
    throw idUsed(id, 'for something else');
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
  if (!isSame) throw idUsed(id, 'with another note');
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

function idUsed(id: bigint, how: string): BankError {
  return new BankError('id_used', `id: ${formatId(id)} was used ${how}; use a new one`);
}
