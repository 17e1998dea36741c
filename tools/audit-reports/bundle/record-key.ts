import { TransferWord, WORD_BYTES } from '../../../ledger/layout.ts';

/**
 * Returns a map key that identifies a transfer: its id and its debit account, because two transfers
 * may share an id, but not both. `id` is the offset of the id field to use, such as the pending id.
 */
export function idKey(words: Uint32Array, body: number, id: number = TransferWord.id): string {
  return textOf(words, body + id, 4) + textOf(words, body + TransferWord.debitAccountId, 4);
}

/** Returns `count` words as a string of one character per byte, for use as a map key. */
export function textOf(words: Uint32Array, at: number, count: number): string {
  const from = words.byteOffset + at * WORD_BYTES;
  return Buffer.from(words.buffer, from, count * WORD_BYTES).toString('latin1');
}
