import type { Account, EventAccount, NoteErasedEvent, Transfer } from '../../client/index.ts';
import { erasureIn } from '../../server/core/feed/cursor.ts';
import { FeedError } from './error.ts';
import type { NoteColumns } from './note-columns.ts';
import type { FedEvent } from './target.ts';

/**
 * One ledger event as all feed targets store it, with fields named like the columns. Amounts are in
 * the ledger's minor units, and times in nanoseconds since 1970, UTC.
 *
 * A transfer between units has a row in each of the two, and both have its `amount`. So only
 * `debited` and `credited` may be summed over all rows: by ledger and account code, they give the
 * posted balances of the trial balance.
 */
export interface EventRow {
  readonly unit: number;
  /**
   * A number that increases with each event of the unit, with gaps. Together with `unit` it is the
   * row's key.
   */
  readonly sequence: bigint;
  /** When the unit booked the event. Imported events may be older than the events before them. */
  readonly timestamp: bigint;
  readonly kind: FedEvent['kind'];
  /**
   * Which of the transfer's accounts are in this unit. Null if the event is not about a transfer's
   * booking or expiry.
   */
  readonly side: 'both' | 'debit' | 'credit' | null;
  /** Id of the account or transfer. For an expiry, the id of the pending transfer. */
  readonly id: bigint;
  readonly ledger: number;
  readonly code: number;
  readonly flags: number;
  readonly user_data_128: bigint;
  readonly user_data_64: bigint;
  readonly user_data_32: number;
  readonly debit_account_id: bigint | null;
  readonly credit_account_id: bigint | null;
  /** The debit account's code. Null if the account is in another unit, or the event has none. */
  readonly debit_account_code: number | null;
  readonly credit_account_code: number | null;
  readonly amount: bigint | null;
  readonly requested_amount: bigint | null;
  /** Id of the pending transfer that this event posts, voids or expires, otherwise null. */
  readonly pending_id: bigint | null;
  /** When a pending transfer expires. Null if it never does. */
  readonly expires_timestamp: bigint | null;
  /** Amount added to the debit account's posted debits. 0 if that account is in another unit. */
  readonly debited: bigint;
  /** Amount added to the credit account's posted credits. 0 if that account is in another unit. */
  readonly credited: bigint;
  /**
   * Amount by which the event raised the pending balances of the transfer's accounts in this unit.
   */
  readonly reserved: bigint;
  /**
   * Amount by which the event lowered the pending balances of the transfer's accounts in this unit.
   */
  readonly released: bigint;
  /**
   * First of the 8 account balances after the event. Each is null if its account is in another
   * unit.
   */
  readonly debit_account_debits_pending: bigint | null;
  readonly debit_account_debits_posted: bigint | null;
  readonly debit_account_credits_pending: bigint | null;
  readonly debit_account_credits_posted: bigint | null;
  readonly credit_account_debits_pending: bigint | null;
  readonly credit_account_debits_posted: bigint | null;
  readonly credit_account_credits_pending: bigint | null;
  readonly credit_account_credits_posted: bigint | null;
}

/**
 * Storage type of a feed column. `u16` and `u32` are numbers, `text` is a lowercase keyword, and
 * the rest are bigints. `id` and `amount` are unsigned 128-bit integers, and `i64` is never
 * negative.
 */
export type ColumnType = 'u16' | 'u32' | 'i64' | 'u64' | 'id' | 'amount' | 'text';

export interface EventColumn {
  readonly name: keyof EventRow;
  readonly type: ColumnType;
  readonly isNullable: boolean;
}

const TYPES: {
  readonly [Name in keyof EventRow]: null extends EventRow[Name] ? `${ColumnType}?` : ColumnType;
} = {
  unit: 'u16',
  sequence: 'i64',
  timestamp: 'i64',
  kind: 'text',
  side: 'text?',
  id: 'id',
  ledger: 'u32',
  code: 'u16',
  flags: 'u16',
  user_data_128: 'id',
  user_data_64: 'u64',
  user_data_32: 'u32',
  debit_account_id: 'id?',
  credit_account_id: 'id?',
  debit_account_code: 'u16?',
  credit_account_code: 'u16?',
  amount: 'amount?',
  requested_amount: 'amount?',
  pending_id: 'id?',
  expires_timestamp: 'i64?',
  debited: 'amount',
  credited: 'amount',
  reserved: 'amount',
  released: 'amount',
  debit_account_debits_pending: 'amount?',
  debit_account_debits_posted: 'amount?',
  debit_account_credits_pending: 'amount?',
  debit_account_credits_posted: 'amount?',
  credit_account_debits_pending: 'amount?',
  credit_account_debits_posted: 'amount?',
  credit_account_credits_pending: 'amount?',
  credit_account_credits_posted: 'amount?',
};

/** The columns of a feed row, in the order in which tables and files store them. */
export const COLUMNS: readonly EventColumn[] = Object.entries(TYPES).map(([name, type]) => ({
  name: name as keyof EventRow,
  type: type.replace('?', '') as ColumnType,
  isNullable: type.endsWith('?'),
}));

/** Flattens one of a unit's events into the row that all feed targets store. */
export function rowOf(unit: number, event: FedEvent): EventRow {
  const { kind } = event;
  const moved = event.kind === 'account_created' || event.kind === 'note_erased' ? null : event;
  const transfer = moved?.kind === 'expired' ? moved.pendingTransfer : (moved?.transfer ?? null);
  const subject: Subject =
    transfer ??
    (event.kind === 'account_created' ? event.account : erased(event as NoteErasedEvent));
  const side = moved?.side ?? null;
  const debit: EventAccount | null = moved?.debitAccount ?? null;
  const credit: EventAccount | null = moved?.creditAccount ?? null;
  const resolved = moved?.pendingTransfer ?? null;
  const posted = kind === 'transfer' || kind === 'posted' ? transfer!.amount : 0n;
  // A single literal gives all rows the same V8 shape, which keeps the targets' loops fast.
  return {
    unit,
    sequence: sequenceOf(event.cursor),
    timestamp: event.timestamp,
    kind,
    side,
    id: subject.id,
    ledger: subject.ledger,
    code: subject.code,
    flags: subject.flags,
    user_data_128: subject.userData128,
    user_data_64: subject.userData64,
    user_data_32: subject.userData32,
    debit_account_id: transfer?.debitAccountId ?? null,
    credit_account_id: transfer?.creditAccountId ?? null,
    debit_account_code: debit?.code ?? null,
    credit_account_code: credit?.code ?? null,
    amount: transfer?.amount ?? null,
    requested_amount: moved === null || moved.kind === 'expired' ? null : moved.requestedAmount,
    pending_id: resolved?.id ?? null,
    expires_timestamp: transfer?.expiresTimestamp || null,
    debited: side === 'credit' ? 0n : posted,
    credited: side === 'debit' ? 0n : posted,
    reserved: kind === 'pending' ? transfer!.amount : 0n,
    released: resolved?.amount ?? 0n,
    debit_account_debits_pending: debit?.debitsPending ?? null,
    debit_account_debits_posted: debit?.debitsPosted ?? null,
    debit_account_credits_pending: debit?.creditsPending ?? null,
    debit_account_credits_posted: debit?.creditsPosted ?? null,
    credit_account_debits_pending: credit?.debitsPending ?? null,
    credit_account_debits_posted: credit?.debitsPosted ?? null,
    credit_account_credits_pending: credit?.creditsPending ?? null,
    credit_account_credits_posted: credit?.creditsPosted ?? null,
  };
}

type Subject = Pick<
  Account | Transfer,
  'id' | 'ledger' | 'code' | 'flags' | `userData${128 | 64 | 32}`
>;

function erased({ transferId: id, ledger }: NoteErasedEvent): Subject {
  return { id, ledger, code: 0, flags: 0, userData128: 0n, userData64: 0n, userData32: 0 };
}

/**
 * Serializes a feed row as JSON. Bigints become decimal strings, because most JSON parsers round
 * large numbers.
 */
export function rowJson(row: EventRow, note: NoteColumns | null = null): string {
  let json = '';
  for (const { name } of COLUMNS) {
    const value = row[name];
    const text = value === null || typeof value === 'number' ? value : `"${value}"`;
    json += `${json === '' ? '{' : ','}"${name}":${text}`;
  }
  if (note === null) return `${json}}`;
  return `${json},${JSON.stringify({ ...note, note_timestamp: `${note.note_timestamp}` }).slice(1)}`;
}

const CURSOR_VERSION_MAX = 2;

/**
 * Derives an event's per-unit sequence number from its cursor. The cursor holds the timestamps of
 * the unit's last account and last booking, and a third number that rises when a remittance text is
 * erased. Each event raises one of them and lowers none, so their sum increases even where imports
 * make event timestamps fall.
 */
function sequenceOf(cursor: Uint8Array): bigint {
  if (cursor[0]! > CURSOR_VERSION_MAX) {
    throw new FeedError(
      'other_release',
      'the servers return cursors of a later release: run the feed from the same release as the servers',
    );
  }
  const view = new DataView(cursor.buffer, cursor.byteOffset, cursor.byteLength);
  return view.getBigUint64(3) + view.getBigUint64(11) + erasureIn(cursor);
}
