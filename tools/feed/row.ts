import type { Account, EventAccount, NoteErasedEvent, Transfer } from '../../client/index.ts';
import { erasureIn } from '../../server/core/feed/cursor.ts';
import { FeedError } from './error.ts';
import type { NoteColumns } from './note-columns.ts';
import type { FedEvent } from './target.ts';

/**
 * One event as all targets store it. Its fields are named as the columns are. Amounts count the
 * ledger's minor units, and times are nanoseconds since 1970, UTC.
 *
 * A transfer between units has a row in each of the two, and both have its `amount`. Only `debited`
 * and `credited` may be summed over all rows: by ledger and account code they give the posted
 * balances of the trial balance.
 */
export interface Row {
  readonly unit: number;
  /** The number rises with each event of the unit, and has gaps. With `unit` it is the row's key. */
  readonly sequence: bigint;
  /** The unit booked the event at this time. Imported events may be older than those before them. */
  readonly timestamp: bigint;
  readonly kind: FedEvent['kind'];
  /** The side of the transfer that the unit holds. An account's row has none. */
  readonly side: 'both' | 'debit' | 'credit' | null;
  /** The id of the account or the transfer. An expiry has the id of its pending transfer. */
  readonly id: bigint;
  readonly ledger: number;
  readonly code: number;
  readonly flags: number;
  readonly user_data_128: bigint;
  readonly user_data_64: bigint;
  readonly user_data_32: number;
  readonly debit_account_id: bigint | null;
  readonly credit_account_id: bigint | null;
  /** The code of an account is null if another unit holds the account. */
  readonly debit_account_code: number | null;
  readonly credit_account_code: number | null;
  readonly amount: bigint | null;
  readonly requested_amount: bigint | null;
  /** The pending transfer that was posted or voided, or has expired. */
  readonly pending_id: bigint | null;
  /** A pending transfer expires at this time. It is null if the transfer never expires. */
  readonly expires_timestamp: bigint | null;
  /** This was added to the posted debits of the debit account, if this unit holds it. */
  readonly debited: bigint;
  /** This was added to the posted credits of the credit account, if this unit holds it. */
  readonly credited: bigint;
  /** The pending balances on the unit's side rose by `reserved`, and fell by `released`. */
  readonly reserved: bigint;
  readonly released: bigint;
  /** The balances after the event are null for an account that another unit holds. */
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
 * `u16` and `u32` are numbers, `text` is a word of small letters, and the others are bigints. `id`
 * and `amount` have 128 bits without a sign, and `i64` is never negative.
 */
export type ColumnType = 'u16' | 'u32' | 'i64' | 'u64' | 'id' | 'amount' | 'text';

export interface Column {
  readonly name: keyof Row;
  readonly type: ColumnType;
  readonly isNullable: boolean;
}

const TYPES: {
  readonly [Name in keyof Row]: null extends Row[Name] ? `${ColumnType}?` : ColumnType;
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

/** The columns of a row, in the order in which tables and files have them. */
export const COLUMNS: readonly Column[] = Object.entries(TYPES).map(([name, type]) => ({
  name: name as keyof Row,
  type: type.replace('?', '') as ColumnType,
  isNullable: type.endsWith('?'),
}));

export function rowOf(unit: number, event: FedEvent): Row {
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
  // One literal gives all rows the same shape, which keeps the targets' loops fast.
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

/** Writes a row as JSON. Bigints become decimal texts, because most readers round JSON's numbers. */
export function rowJson(row: Row, note: NoteColumns | null = null): string {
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
 * A cursor holds the times of the unit's last account and of its last booking. Each event raises
 * one of them and lowers none, so their sum rises also where imports make the timestamps fall. An
 * erasure raises a third number.
 */
function sequenceOf(cursor: Uint8Array): bigint {
  if (cursor[0]! > CURSOR_VERSION_MAX) {
    throw new FeedError(
      'other_release',
      'the servers give cursors of a later release: run the feed of their release',
    );
  }
  const view = new DataView(cursor.buffer, cursor.byteOffset, cursor.byteLength);
  return view.getBigUint64(3) + view.getBigUint64(11) + erasureIn(cursor);
}
