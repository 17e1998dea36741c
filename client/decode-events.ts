import { BinaryReader } from '@bufbuild/protobuf/wire';
import { endOf, readAccount, readBalances, readTransfer, readU64, readU128 } from './decode.ts';
import type { EventAccount, EventBatch, LedgerEvent, NoteErasedEvent } from './read-types.ts';
import type { Account, Balances, Transfer } from './types.ts';

const SIDES = ['both', 'debit', 'credit'] as const;
const KINDS = [
  null,
  'account_created',
  'transfer',
  'pending',
  'posted',
  'voided',
  'expired',
  'note_erased',
] as const;
const NO_CURSOR = new Uint8Array(0);

export type WatchedEvent = LedgerEvent | NoteErasedEvent;

/** Decodes a WatchEventsResponse. Skips events of kinds that only a newer server knows. */
export function decodeEvents(bytes: Uint8Array): Omit<EventBatch<WatchedEvent>, 'isResumed'> {
  const reader = new BinaryReader(bytes);
  const events: WatchedEvent[] = [];
  let isCaughtUp = false;
  let cursor: Uint8Array | undefined;
  while (reader.pos < reader.len) {
    const tag = reader.uint32();
    if (tag === 0x0a) {
      const event = eventOf(readFields(reader, endOf(reader)));
      if (event !== null) events.push(event);
    } else if (tag === 0x10) isCaughtUp = reader.bool();
    else if (tag === 0x1a) cursor = Uint8Array.from(reader.bytes());
    else reader.skip(tag & 7);
  }
  return { events, isCaughtUp, ...(cursor && { cursor }) };
}

interface EventFields {
  kind: number;
  timestamp: bigint;
  cursor: Uint8Array;
  account: Account | null;
  transfer: Transfer | null;
  requestedAmount: bigint | null;
  pendingTransfer: Transfer | null;
  side: number;
  debitAccount: Balances | null;
  creditAccount: Balances | null;
  debitRecord: Account | null;
  creditRecord: Account | null;
  transferId: bigint;
  transferTimestamp: bigint;
  ledger: number;
}

function readFields(reader: BinaryReader, end: number): EventFields {
  const fields: EventFields = {
    kind: 0,
    timestamp: 0n,
    cursor: NO_CURSOR,
    account: null,
    transfer: null,
    requestedAmount: null,
    pendingTransfer: null,
    side: 0,
    debitAccount: null,
    creditAccount: null,
    debitRecord: null,
    creditRecord: null,
    transferId: 0n,
    transferTimestamp: 0n,
    ledger: 0,
  };
  while (reader.pos < end) {
    const tag = reader.uint32();
    if (tag === 0x08) fields.kind = reader.uint32();
    else if (tag === 0x11) fields.timestamp = readU64(reader);
    else if (tag === 0x1a) fields.cursor = new Uint8Array(reader.bytes());
    else if (tag === 0x22) fields.account = readAccount(reader, endOf(reader));
    else if (tag === 0x2a) fields.transfer = readTransfer(reader, endOf(reader));
    else if (tag === 0x32) fields.requestedAmount = readU128(reader);
    else if (tag === 0x3a) fields.pendingTransfer = readTransfer(reader, endOf(reader));
    else if (tag === 0x40) fields.side = reader.uint32();
    else if (tag === 0x4a) fields.debitAccount = readBalances(reader);
    else if (tag === 0x52) fields.creditAccount = readBalances(reader);
    else if (tag === 0x5a) fields.debitRecord = readAccount(reader, endOf(reader));
    else if (tag === 0x62) fields.creditRecord = readAccount(reader, endOf(reader));
    else if (tag === 0x6a) fields.transferId = readU128(reader);
    else if (tag === 0x71) fields.transferTimestamp = readU64(reader);
    else if (tag === 0x78) fields.ledger = reader.uint32();
    else reader.skip(tag & 7);
  }
  return fields;
}

function eventOf(fields: EventFields): WatchedEvent | null {
  const { timestamp, cursor, pendingTransfer } = fields;
  const kind = KINDS[fields.kind] ?? null;
  if (kind === null) return null;
  if (kind === 'account_created') {
    return { kind, timestamp, cursor, account: required(fields.account, 'account') };
  }
  if (kind === 'note_erased') {
    const { transferId, transferTimestamp, ledger } = fields;
    return { kind, timestamp, cursor, transferId, transferTimestamp, ledger };
  }
  const side = SIDES[fields.side] ?? 'both';
  const debitAccount = withBalances(fields.debitRecord, fields.debitAccount);
  const creditAccount = withBalances(fields.creditRecord, fields.creditAccount);
  if (kind === 'expired') {
    const shared = { timestamp, cursor, side, debitAccount, creditAccount };
    return { ...shared, kind, pendingTransfer: required(pendingTransfer, 'pending transfer') };
  }
  const booked = required(fields.transfer, 'transfer');
  const requestedAmount = fields.requestedAmount ?? booked.amount;
  // Hot path: an object spread here would take longer than decoding the whole event.
  return {
    timestamp,
    cursor,
    side,
    debitAccount,
    creditAccount,
    kind,
    transfer: booked,
    requestedAmount,
    pendingTransfer,
  };
}

/**
 * Returns the account with its balances after the event, or only the balances if `record` is null.
 * Modifies `record` in place, which is safe because no other event shares it.
 */
function withBalances(record: Account | null, after: Balances | null): EventAccount | null {
  return record === null || after === null ? after : Object.assign(record, after);
}

function required<T>(value: T | null, what: string): T {
  if (value === null) throw new Error(`event without its ${what}`);
  return value;
}
