import { TransferRowWord } from '../../../ledger/layout.ts';
import { sideOf } from '../books/row.ts';
import { u64At } from '../words.ts';
import type { MachineReads } from './source.ts';

export { isTransfer, rowKindOf } from '../../../ledger/row-kind.ts';

export type TransferSide = 'debit' | 'credit';

export function rowTimestampOf(row: Uint32Array): bigint {
  return u64At(row, TransferRowWord.rowTimestamp);
}

/** Returns whether the account is on the row's debit or credit side. Throws if it is on neither. */
export function sideOfAccount(row: Uint32Array, accountId: Uint32Array): TransferSide {
  const side = sideOf(row, accountId);
  if (side === null) {
    throw new Error(
      `row ${rowTimestampOf(row)} is in the history of an account that it doesn't name`,
    );
  }
  return side;
}

/**
 * Updates the pending state of rows read from SQLite, in place, because a transfer may have been
 * resolved in memory since.
 */
export function withPendingState(machine: MachineReads, rows: Uint32Array[]): Uint32Array[] {
  for (const row of rows) row[TransferRowWord.pendingState] = machine.pendingStateOf(row);
  return rows;
}
