import { writeClearingId } from '../../../ledger/clearing-id.ts';
import { isPending } from '../../../ledger/fields.ts';
import { TransferRowWord, TransferWord } from '../../../ledger/layout.ts';
import { noteEnd } from '../../../ledger/note.ts';
import { clearsCredit, clearsDebit, isTransfer } from '../../../ledger/row-kind.ts';
import { equal } from '../../../ledger/u128.ts';
import { concat } from '../words.ts';

const clearingId = new Uint32Array(4);

export {
  hasOwnId,
  isExpiry,
  isTransfer,
  resolvesPending,
  rowKindOf,
} from '../../../ledger/row-kind.ts';

/** Whether the row books a pending transfer, and so has a PendingState. */
export function isPendingTransfer(rows: Uint32Array, at = 0): boolean {
  return isPending(rows, at) && isTransfer(rows, at);
}

/**
 * Returns whether the stored transfer `row` debits or credits the account, or null if neither. In a
 * cross-shard transfer, this shard's clearing account takes the place of the account in the other
 * shard.
 */
export function sideOf(row: Uint32Array, accountId: Uint32Array): 'debit' | 'credit' | null {
  const debit = clearsDebit(row)
    ? isClearingAccount(row, accountId)
    : equal(row, TransferWord.debitAccountId, accountId, 0);
  if (debit) return 'debit';
  const credit = clearsCredit(row)
    ? isClearingAccount(row, accountId)
    : equal(row, TransferWord.creditAccountId, accountId, 0);
  return credit ? 'credit' : null;
}

function isClearingAccount(row: Uint32Array, accountId: Uint32Array): boolean {
  writeClearingId(row[TransferRowWord.kind]!, row[TransferWord.ledger]!, clearingId, 0);
  return equal(clearingId, 0, accountId, 0);
}

/**
 * Returns a copy of the rows that pass `test`. Pass `rowWords` 1 for variable-length transfer
 * notes.
 */
export function filterRows(
  rows: Uint32Array,
  rowWords: number,
  test: (at: number) => boolean,
): Uint32Array {
  const picked: Uint32Array[] = [];
  for (let at = 0, end = 0; at < rows.length; at = end) {
    end = rowWords === 1 ? noteEnd(rows, at) : at + rowWords;
    if (test(at)) picked.push(rows.subarray(at, end));
  }
  return concat(picked);
}
