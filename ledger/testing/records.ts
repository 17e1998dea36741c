import { AccountWord, RECORD_WORDS, TransferWord } from '../layout.ts';
import type { AccountFields, TransferFields } from '../model/fields.ts';

export { type AccountFields, accountOf, type TransferFields, transferOf } from '../model/fields.ts';
export { getWords, unpackAccount, unpackTransfer } from '../model/unpack.ts';

export function packTransfers(transfers: readonly TransferFields[]): Uint32Array {
  const W = TransferWord;
  const words = new Uint32Array(transfers.length * RECORD_WORDS);
  transfers.forEach((transfer, i) => {
    const at = i * RECORD_WORDS;
    putWords(words, at + W.id, 4, transfer.id);
    putWords(words, at + W.debitAccountId, 4, transfer.debit);
    putWords(words, at + W.creditAccountId, 4, transfer.credit);
    putWords(words, at + W.amount, 4, transfer.amount);
    putWords(words, at + W.pendingId, 4, transfer.pendingId);
    putWords(words, at + W.userData128, 4, transfer.userData128);
    putWords(words, at + W.userData64, 2, transfer.userData64);
    words[at + W.userData32] = transfer.userData32;
    words[at + W.timeout] = transfer.timeout;
    words[at + W.ledger] = transfer.ledger;
    words[at + W.codeAndFlags] = (transfer.flags << 16) | transfer.code;
    putWords(words, at + W.timestamp, 2, transfer.timestamp);
  });
  return words;
}

export function packAccounts(accounts: readonly AccountFields[]): Uint32Array {
  const W = AccountWord;
  const words = new Uint32Array(accounts.length * RECORD_WORDS);
  accounts.forEach((account, i) => {
    const at = i * RECORD_WORDS;
    putWords(words, at + W.id, 4, account.id);
    putWords(words, at + W.debitsPending, 4, account.debitsPending);
    putWords(words, at + W.debitsPosted, 4, account.debitsPosted);
    putWords(words, at + W.creditsPending, 4, account.creditsPending);
    putWords(words, at + W.creditsPosted, 4, account.creditsPosted);
    putWords(words, at + W.userData128, 4, account.userData128);
    putWords(words, at + W.userData64, 2, account.userData64);
    words[at + W.userData32] = account.userData32;
    words[at + W.reserved] = account.reserved;
    words[at + W.ledger] = account.ledger;
    words[at + W.codeAndFlags] = (account.flags << 16) | account.code;
    putWords(words, at + W.timestamp, 2, account.timestamp);
  });
  return words;
}

export function idWords(id: bigint): Uint32Array {
  const words = new Uint32Array(4);
  putWords(words, 0, 4, id);
  return words;
}

export function putWords(words: Uint32Array, at: number, count: number, value: bigint): void {
  for (let word = 0; word < count; word += 1) {
    words[at + word] = Number((value >> BigInt(word * 32)) & 0xffff_ffffn);
  }
}
