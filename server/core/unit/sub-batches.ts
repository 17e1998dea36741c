import { kindOfItem, mayAddAccounts } from '../../../ledger/entry.ts';
import { subBatchKindOf } from '../../../ledger/fields.ts';
import {
  AccountWord,
  CrossingKind,
  DECIDE_HEADER_WORDS,
  DECIDE_ITEM_WORDS,
  DecideItemWord,
  RECORD_WORDS,
  SUB_BATCH_HEADER_WORDS,
  SubBatchFlag,
  SubBatchKind,
  SubBatchWord,
} from '../../../ledger/layout.ts';
import { isLaterWord } from '../../../proto/bank/ids.ts';

/**
 * Splits a message into its log commands (sub-batches), each a header and a body, as views of
 * `words`. Throws RangeError if one runs past the end.
 */
export function splitSubBatches(words: Uint32Array): Uint32Array[] {
  const subBatches: Uint32Array[] = [];
  let offset = 0;
  while (offset < words.length) {
    const body = words[offset + SubBatchWord.bodyWords];
    const end = offset + SUB_BATCH_HEADER_WORDS + (body ?? Number.POSITIVE_INFINITY);
    if (end > words.length) throw new RangeError(`sub-batch at word ${offset} runs past the end`);
    subBatches.push(words.subarray(offset, end));
    offset = end;
  }
  return subBatches;
}

/**
 * Returns a copy of the log command (sub-batch) with the flag `memoryFull`, which makes the state
 * machine refuse its new accounts. A command that can't add accounts is returned unchanged.
 */
export function refusingAccounts(subBatch: Uint32Array): Uint32Array {
  const word = subBatch[SubBatchWord.kindAndFlags]!;
  if (!mayAddAccounts(word & 0xffff, word >>> 16)) return subBatch;
  return subBatch.with(SubBatchWord.kindAndFlags, word | (SubBatchFlag.memoryFull << 16));
}

/**
 * Whether the log command (sub-batch) creates only accounts that existing loans need. When memory
 * for accounts is full, such a command may still use a reserve.
 */
export function mayUseReserve(subBatch: Uint32Array): boolean {
  const kind = subBatchKindOf(subBatch);
  const isLater = (at: number): boolean => isLaterWord(subBatch[at + AccountWord.id]!);
  for (let i = 0; i < subBatch[SubBatchWord.count]!; i += 1) {
    if (kind === SubBatchKind.decide) {
      // A cross-unit chain of accounts reaches its later units as a Decide.
      const at = SUB_BATCH_HEADER_WORDS + DECIDE_HEADER_WORDS + i * DECIDE_ITEM_WORDS;
      const isAccount = kindOfItem(subBatch, at) === CrossingKind.account;
      if (isAccount && !isLater(at + DecideItemWord.record)) return false;
    } else if (
      kind !== SubBatchKind.createAccounts ||
      !isLater(SUB_BATCH_HEADER_WORDS + i * RECORD_WORDS)
    )
      return false;
  }
  return true;
}
