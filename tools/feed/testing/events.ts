import type { LedgerEvent, Transfer } from '../../../client/index.ts';

/** Writes a cursor as servers do, without its check. */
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
