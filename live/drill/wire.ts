import type { NewAccount, NewTransfer } from '../../client/index.ts';
import { AccountWord, RECORD_WORDS, TransferWord } from '../../ledger/layout.ts';
import { u128At } from '../../sim/check/sums.ts';
import type { Accounts } from '../../sim/load/accounts.ts';

/** Gives the accounts `from` to `to` - 1 of a load as the client takes them. */
export function accountsOf(accounts: Accounts, from: number, to: number): NewAccount[] {
  const words = accounts.records(from, to);
  return recordsOf(words).map((at) => ({
    id: u128At(words, at + AccountWord.id),
    ledger: words[at + AccountWord.ledger]!,
    code: words[at + AccountWord.codeAndFlags]! & 0xffff,
    flags: words[at + AccountWord.codeAndFlags]! >>> 16,
  }));
}

/** Gives records of the simulator's load as the client takes them. */
export function transfersOf(words: Uint32Array): NewTransfer[] {
  return recordsOf(words).map((at) => ({
    id: u128At(words, at + TransferWord.id),
    debitAccountId: u128At(words, at + TransferWord.debitAccountId),
    creditAccountId: u128At(words, at + TransferWord.creditAccountId),
    amount: u128At(words, at + TransferWord.amount),
    pendingId: u128At(words, at + TransferWord.pendingId),
    timeout: words[at + TransferWord.timeout]!,
    ledger: words[at + TransferWord.ledger]!,
    code: words[at + TransferWord.codeAndFlags]! & 0xffff,
    flags: words[at + TransferWord.codeAndFlags]! >>> 16,
  }));
}

function recordsOf(words: Uint32Array): number[] {
  return Array.from({ length: words.length / RECORD_WORDS }, (_, i) => i * RECORD_WORDS);
}
