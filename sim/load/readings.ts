import { RECORD_WORDS, TRANSFER_ROW_WORDS, TransferRowWord } from '../../ledger/layout.ts';
import type { AccountFields, TransferFields } from '../../ledger/model/fields.ts';
import { unpackAccount, unpackTransfer } from '../../ledger/model/unpack.ts';

export type SeenTransfer = Pick<
  TransferFields,
  'id' | 'debit' | 'credit' | 'amount' | 'timestamp'
> & {
  /** A PendingState. */
  readonly state: number;
};

export type Balances = Pick<
  AccountFields,
  'debitsPending' | 'debitsPosted' | 'creditsPending' | 'creditsPosted'
>;

export interface SeenAccount extends Balances, Pick<AccountFields, 'id' | 'flags'> {
  /** A statement has the newest transfers, newest first. A look-up has null. */
  readonly transfers: readonly SeenTransfer[] | null;
}

/** What one read has found. */
export interface Reading {
  /** The row of the request in the load. */
  readonly row: number;
  readonly accounts: readonly SeenAccount[];
  readonly transfers: readonly SeenTransfer[];
  /** A read of notes has these instead, each with its packed note. */
  readonly noted?: readonly {
    readonly transfer: TransferFields;
    readonly note: Uint32Array | null;
  }[];
  /** An erasure has an ErasureStatus for each id. */
  readonly erasures?: readonly number[];
}

/** Unpacks the answer to a look-up of accounts. */
export function seenAccounts(words: Uint32Array): SeenAccount[] {
  return Array.from({ length: words.length / RECORD_WORDS }, (_, i) => ({
    ...unpackAccount(words, i * RECORD_WORDS),
    transfers: null,
  }));
}

/** Unpacks a page of a statement, which is empty if there is no such account. */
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
