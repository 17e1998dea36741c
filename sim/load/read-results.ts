import { RECORD_WORDS, TRANSFER_ROW_WORDS, TransferRowWord } from '../../ledger/layout.ts';
import type { AccountFields, TransferFields } from '../../ledger/model/fields.ts';
import { unpackAccount, unpackTransfer } from '../../ledger/model/unpack.ts';

export type SeenTransfer = Pick<
  TransferFields,
  'id' | 'debit' | 'credit' | 'amount' | 'timestamp'
> & {
  /** The transfer's `PendingState` at the time of the read. */
  readonly state: number;
};

export type ReadBalances = Pick<
  AccountFields,
  'debitsPending' | 'debitsPosted' | 'creditsPending' | 'creditsPosted'
>;

export interface SeenAccount extends ReadBalances, Pick<AccountFields, 'id' | 'flags'> {
  /** For a statement, the newest transfers, newest first. Null for a lookup of the account. */
  readonly transfers: readonly SeenTransfer[] | null;
}

/** The decoded response to one read or erasure request of the simulated load. */
export interface LoadReadResult {
  /** Index of the request in the load's request table. */
  readonly row: number;
  readonly accounts: readonly SeenAccount[];
  readonly transfers: readonly SeenTransfer[];
  /**
   * For a read of remittance information (notes): each transfer found, with its packed note or
   * null. `accounts` and `transfers` are then empty.
   */
  readonly noted?: readonly {
    readonly transfer: TransferFields;
    readonly note: Uint32Array | null;
  }[];
  /**
   * For a request that erases transfers' remittance information: the `ErasureStatus` of each
   * transfer id.
   */
  readonly erasures?: readonly number[];
}

/** Decodes the response to a lookup of accounts. */
export function seenAccounts(words: Uint32Array): SeenAccount[] {
  return Array.from({ length: words.length / RECORD_WORDS }, (_, i) => ({
    ...unpackAccount(words, i * RECORD_WORDS),
    transfers: null,
  }));
}

/**
 * Decodes a page of an account statement. Returns the account with its transfers, or an empty array
 * if it does not exist.
 */
export function seenStatement(words: Uint32Array): SeenAccount[] {
  if (words.length === 0) return [];
  return [{ ...unpackAccount(words, 0), transfers: seenTransfers(words.subarray(RECORD_WORDS)) }];
}

export function seenTransfers(rows: Uint32Array): SeenTransfer[] {
  return Array.from({ length: rows.length / TRANSFER_ROW_WORDS }, (_, i) => {
    const at = i * TRANSFER_ROW_WORDS;
    const { id, debit, credit, amount, timestamp } = unpackTransfer(rows, at);
    return {
      id,
      debit,
      credit,
      amount,
      timestamp,
      state: rows[at + TransferRowWord.pendingState]!,
    };
  });
}
