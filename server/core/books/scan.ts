import { PendingState, TransferRowWord, TransferWord } from '../../../ledger/layout.ts';
import { toBigInt } from '../../../ledger/u128.ts';
import type { ScanQuery } from './books.ts';
import { isTransfer } from './row.ts';

const USER_DATA_WORD = {
  32: TransferWord.userData32,
  64: TransferWord.userData64,
  128: TransferWord.userData128,
} as const;

/**
 * Throws if the query's user data is 0 or out of range. Zeros are not indexed, so such a scan would
 * silently find nothing.
 */
export function assertScan({ source }: ScanQuery): void {
  if (source.kind !== 'userData') return;
  const { value, bits } = source;
  if (value <= 0n || value >= 2n ** BigInt(bits)) {
    throw new RangeError(`user_data_${bits} is indexed from 1 up, not ${value}`);
  }
}

/** Whether the row, with its pending state, matches a scan's `source`. */
export function isInScan(row: Uint32Array, source: ScanQuery['source']): boolean {
  switch (source.kind) {
    case 'all':
      return true;
    case 'userData':
      return isTransfer(row) && userData(row, source.bits) === source.value;
    case 'pending':
      return row[TransferRowWord.pendingState] === PendingState.pending;
  }
}

function userData(row: Uint32Array, bits: 32 | 64 | 128): bigint {
  return toBigInt(row, USER_DATA_WORD[bits], bits / 32);
}
