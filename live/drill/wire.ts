import type { Account, NewAccount, NewTransfer, Transfer } from '../../client/index.ts';
import { u128At } from '../../ledger/books/settle-cut.ts';
import { codeOf, flagsOf } from '../../ledger/fields.ts';
import { AccountWord, PendingState, RECORD_WORDS, TransferWord } from '../../ledger/layout.ts';
import type { SeenAccount, SeenTransfer } from '../../sim/load/read-results.ts';

/** Converts the simulator's packed account records into the client's `NewAccount` objects. */
export function toNewAccounts(words: Uint32Array): NewAccount[] {
  return recordsOf(words).map((at) => ({
    id: u128At(words, at + AccountWord.id),
    ledger: words[at + AccountWord.ledger]!,
    code: codeOf(words, at),
    flags: flagsOf(words, at),
  }));
}

/** Converts the simulator's packed transfer records into the client's `NewTransfer` objects. */
export function transfersOf(words: Uint32Array): NewTransfer[] {
  return recordsOf(words).map((at) => ({
    id: u128At(words, at + TransferWord.id),
    debitAccountId: u128At(words, at + TransferWord.debitAccountId),
    creditAccountId: u128At(words, at + TransferWord.creditAccountId),
    amount: u128At(words, at + TransferWord.amount),
    pendingId: u128At(words, at + TransferWord.pendingId),
    userData32: words[at + TransferWord.userData32]!,
    timeout: words[at + TransferWord.timeout]!,
    ledger: words[at + TransferWord.ledger]!,
    code: codeOf(words, at),
    flags: flagsOf(words, at),
  }));
}

export function seenAccount(account: Account, transfers: readonly Transfer[] | null): SeenAccount {
  return { ...account, transfers: transfers?.map(seenTransfer) ?? null };
}

export function seenTransfer(transfer: Transfer): SeenTransfer {
  const { id, debitAccountId: debit, creditAccountId: credit, amount, timestamp } = transfer;
  return { id, debit, credit, amount, timestamp, state: PendingState[transfer.pendingState] };
}

function recordsOf(words: Uint32Array): number[] {
  return Array.from({ length: words.length / RECORD_WORDS }, (_, i) => i * RECORD_WORDS);
}
