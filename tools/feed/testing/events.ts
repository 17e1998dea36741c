import {
  type LedgerEvent,
  type Note,
  type NoteErasedEvent,
  type Transfer,
  TransferFlag,
} from '../../../client/index.ts';

/** Builds a cursor in the servers' format, without its checksum. */
export function cursorOf(unit: number, account: bigint, row: bigint): Uint8Array {
  const cursor = Buffer.alloc(19);
  cursor[0] = 1;
  cursor.writeUInt16BE(unit, 1);
  cursor.writeBigUInt64BE(account, 3);
  cursor.writeBigUInt64BE(row, 11);
  return cursor;
}

export const TRANSFER: Transfer = {
  id: 7n,
  debitAccountId: 1n,
  creditAccountId: 2n,
  amount: 100n,
  ledger: 978,
  code: 5,
  pendingId: 0n,
  timeout: 0,
  flags: 0,
  userData128: 0n,
  userData64: 0n,
  userData32: 0,
  timestamp: 1n,
  pendingState: 'none',
  expiresTimestamp: 0n,
};

export function transferAt(unit: number, timestamp: bigint): LedgerEvent {
  return {
    kind: 'transfer',
    timestamp,
    cursor: cursorOf(unit, 0n, timestamp),
    side: 'both',
    transfer: TRANSFER,
    requestedAmount: TRANSFER.amount,
    pendingTransfer: null,
    debitAccount: null,
    creditAccount: null,
  };
}

export const NOTE: Note = {
  reference: '=1+1',
  text: '房租 "<script>" \\ null,{}',
  metadata: { order: "o'1" },
  valueDay: '2026-01-31',
};

export function notedAt(
  unit: number,
  timestamp: bigint,
  id = TRANSFER.id,
  note = NOTE,
): LedgerEvent {
  const transfer = { ...TRANSFER, id, flags: TransferFlag.noted, note };
  return { ...transferAt(unit, timestamp), transfer } as LedgerEvent;
}

export function erasureAt(
  unit: number,
  timestamp: bigint,
  transferId = TRANSFER.id,
): NoteErasedEvent {
  const { ledger, timestamp: transferTimestamp } = TRANSFER;
  const cursor = cursorOf(unit, 0n, timestamp);
  return { kind: 'note_erased', timestamp, cursor, ledger, transferId, transferTimestamp };
}
