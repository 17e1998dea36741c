import { AccountWord, TransferWord } from '../layout.ts';
import type { AccountFields, TransferFields } from './fields.ts';

export function unpackTransfer(words: Uint32Array, at: number): TransferFields {
  const W = TransferWord;
  return {
    id: getWords(words, at + W.id, 4),
    debit: getWords(words, at + W.debitAccountId, 4),
    credit: getWords(words, at + W.creditAccountId, 4),
    amount: getWords(words, at + W.amount, 4),
    pendingId: getWords(words, at + W.pendingId, 4),
    userData128: getWords(words, at + W.userData128, 4),
    userData64: getWords(words, at + W.userData64, 2),
    userData32: words[at + W.userData32]!,
    timeout: words[at + W.timeout]!,
    ledger: words[at + W.ledger]!,
    code: words[at + W.codeAndFlags]! & 0xffff,
    flags: words[at + W.codeAndFlags]! >>> 16,
    timestamp: getWords(words, at + W.timestamp, 2),
  };
}

export function unpackAccount(words: Uint32Array, at: number): AccountFields {
  const W = AccountWord;
  return {
    id: getWords(words, at + W.id, 4),
    debitsPending: getWords(words, at + W.debitsPending, 4),
    debitsPosted: getWords(words, at + W.debitsPosted, 4),
    creditsPending: getWords(words, at + W.creditsPending, 4),
    creditsPosted: getWords(words, at + W.creditsPosted, 4),
    userData128: getWords(words, at + W.userData128, 4),
    userData64: getWords(words, at + W.userData64, 2),
    userData32: words[at + W.userData32]!,
    reserved: words[at + W.reserved]!,
    ledger: words[at + W.ledger]!,
    code: words[at + W.codeAndFlags]! & 0xffff,
    flags: words[at + W.codeAndFlags]! >>> 16,
    timestamp: getWords(words, at + W.timestamp, 2),
  };
}

/** Reads a little-endian unsigned integer of `count` words. Zero allocates no new bigint. */
export function getWords(words: Uint32Array, at: number, count: number): bigint {
  let word = count - 1;
  while (word >= 0 && words[at + word] === 0) word -= 1;
  if (word < 0) return 0n;
  let value = BigInt(words[at + word]!);
  for (word -= 1; word >= 0; word -= 1) value = (value << 32n) | BigInt(words[at + word]!);
  return value;
}
