import { kindOf, openFlagsOf } from '../../../ledger/crossing-kind.ts';
import {
  CrossingKind,
  DECIDE_DOUBT_WORD,
  DECIDE_EPOCH_WORD,
  DECIDE_HEADER_WORDS,
  DECIDE_ITEM_WORDS,
  DecideItemWord,
  NoteWord,
  OPEN_NOTED_WORDS,
  OPEN_ROW_WORDS,
  OpenFlag,
  OpenRowWord,
  RuleVersion,
  SUB_BATCH_HEADER_WORDS,
  SubBatchFlag,
  SubBatchKind,
  SubBatchWord,
} from '../../../ledger/layout.ts';
import { balances } from '../../../ledger/leg.ts';
import type { Machine } from '../../../ledger/machine/machine.ts';
import { copy } from '../../../ledger/u128.ts';
import { copyRecord } from '../../../ledger/words.ts';

/**
 * Makes the sub-batch that asks the far unit to decide these open rows, which have their notes
 * (OPEN_NOTED_WORDS).
 */
export function decideOf(machine: Machine, farUnit: number, rows: Uint32Array): Uint32Array {
  const hasNotes = machine.ruleVersion >= RuleVersion.serializable;
  const count = rows.length / OPEN_NOTED_WORDS;
  let flags = hasNotes ? SubBatchFlag.notes : 0;
  for (let row = 0; row < rows.length; row += OPEN_NOTED_WORDS) {
    if ((openFlagsOf(rows, row) & OpenFlag.balances) !== 0) flags |= SubBatchFlag.balances;
    const isChain = kindOf(rows, row) === CrossingKind.chain;
    if (hasNotes && isChain && balances(rows, row + OpenRowWord.record)) {
      flags |= SubBatchFlag.amounts;
    }
  }
  const hasAmounts = (flags & SubBatchFlag.amounts) !== 0;
  const items = SUB_BATCH_HEADER_WORDS + DECIDE_HEADER_WORDS;
  const amounts = items + count * DECIDE_ITEM_WORDS;
  const words = new Uint32Array(amounts + (hasAmounts ? count * 4 : 0));
  words[SubBatchWord.kindAndFlags] = (flags << 16) | SubBatchKind.decide;
  words[SubBatchWord.count] = count;
  words[SubBatchWord.bodyWords] = words.length - SUB_BATCH_HEADER_WORDS;
  words[SubBatchWord.unit] = machine.unit;
  words.set(machine.finishedThrough(farUnit), SUB_BATCH_HEADER_WORDS);
  words[SUB_BATCH_HEADER_WORDS + DECIDE_EPOCH_WORD] = machine.epoch;
  words[SUB_BATCH_HEADER_WORDS + DECIDE_DOUBT_WORD] = rows[OPEN_ROW_WORDS + NoteWord.doubt]!;
  for (let i = 0, at = items; i < count; i += 1, at += DECIDE_ITEM_WORDS) {
    const row = i * OPEN_NOTED_WORDS;
    words[at + DecideItemWord.sequence] = rows[row + OpenRowWord.sequence]!;
    words[at + DecideItemWord.sequence + 1] = rows[row + OpenRowWord.sequence + 1]!;
    const notes =
      (openFlagsOf(rows, row) << 8) | (rows[row + OPEN_ROW_WORDS + NoteWord.ticket]! << 16);
    words[at + DecideItemWord.kind] = kindOf(rows, row) | (hasNotes ? notes : 0);
    words[at + DecideItemWord.earlier] = rows[row + OPEN_ROW_WORDS + NoteWord.earlier]!;
    copyRecord(rows, row + OpenRowWord.record, words, at + DecideItemWord.record);
    if (hasAmounts) copy(rows, row + OpenRowWord.requested, words, amounts + i * 4);
  }
  return words;
}
