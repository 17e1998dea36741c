import { concernsNotes, mayAddAccounts } from '../../../ledger/entry.ts';
import {
  HintWord,
  RECORD_WORDS,
  SUB_BATCH_HEADER_WORDS,
  SubBatchFlag,
  SubBatchKind,
  SubBatchWord,
} from '../../../ledger/layout.ts';

/** The results are views of `words`. Throws RangeError if a sub-batch doesn't fit. */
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

export function hasHints(subBatch: Uint32Array): boolean {
  return (subBatch[SubBatchWord.kindAndFlags]! & (SubBatchFlag.hints << 16)) !== 0;
}

/**
 * Only a unit that follows RuleVersion.serializable sends such hints, or causes them. Those of any
 * other sub-batch may come from a gateway that does not know by which rules the units go.
 */
export function needsHints(subBatch: Uint32Array): boolean {
  if ((subBatch[SubBatchWord.kindAndFlags]! & 0xffff) === SubBatchKind.decide) return true;
  return subBatch[endOfRecords(subBatch) + HintWord.doubt] !== 0;
}

/** Gateways and units send such a sub-batch only once all servers know RuleVersion.notes. */
export function needsNoteRules(subBatch: Uint32Array): boolean {
  const kindAndFlags = subBatch[SubBatchWord.kindAndFlags]!;
  return concernsNotes({ kind: kindAndFlags & 0xffff, flags: kindAndFlags >>> 16 });
}

/** Makes a `createTransfers` that older rules can apply. */
export function withoutHints(subBatch: Uint32Array): Uint32Array {
  const plain = subBatch.slice(0, endOfRecords(subBatch));
  plain[SubBatchWord.kindAndFlags]! &= ~((SubBatchFlag.hints | SubBatchFlag.amounts) << 16);
  plain[SubBatchWord.bodyWords] = plain.length - SUB_BATCH_HEADER_WORDS;
  return plain;
}

/** Makes a sub-batch that refuses new accounts. Any other comes back as it is. */
export function refusingAccounts(subBatch: Uint32Array): Uint32Array {
  const word = subBatch[SubBatchWord.kindAndFlags]!;
  if (!mayAddAccounts(word & 0xffff, word >>> 16)) return subBatch;
  return subBatch.with(SubBatchWord.kindAndFlags, word | (SubBatchFlag.memoryFull << 16));
}

function endOfRecords(subBatch: Uint32Array): number {
  return SUB_BATCH_HEADER_WORDS + subBatch[SubBatchWord.count]! * RECORD_WORDS;
}
