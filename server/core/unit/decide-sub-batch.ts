import { kindOf, openFlagsOf } from '../../../ledger/crossing-kind.ts';
import {
  CrossingKind,
  DECIDE_DOUBT_WORD,
  DECIDE_EPOCH_WORD,
  DECIDE_HEADER_WORDS,
  DECIDE_ITEM_WORDS,
  DecideItemWord,
  NoteWord,
  OPEN_ROW_WORDS,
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
 * (OPEN_NOTED_WORDS). `flags` are bits of SubBatchFlag.
 */
export function decideOf(
  machine: Machine,
  farUnit: number,
  rows: readonly Uint32Array[],
  flags: number,
): Uint32Array {
  const hasNotes = machine.ruleVersion >= RuleVersion.serializable;
  const hasAmounts =
    hasNotes &&
    rows.some((row) => kindOf(row) === CrossingKind.chain && balances(row, OpenRowWord.record));
  const allFlags =
    flags | (hasNotes ? SubBatchFlag.notes : 0) | (hasAmounts ? SubBatchFlag.amounts : 0);
  const items = SUB_BATCH_HEADER_WORDS + DECIDE_HEADER_WORDS;
  const amounts = items + rows.length * DECIDE_ITEM_WORDS;
  const words = new Uint32Array(amounts + (hasAmounts ? rows.length * 4 : 0));
  words[SubBatchWord.kindAndFlags] = (allFlags << 16) | SubBatchKind.decide;
  words[SubBatchWord.count] = rows.length;
  words[SubBatchWord.bodyWords] = words.length - SUB_BATCH_HEADER_WORDS;
  words[SubBatchWord.unit] = machine.unit;
  words.set(machine.finishedThrough(farUnit), SUB_BATCH_HEADER_WORDS);
  words[SUB_BATCH_HEADER_WORDS + DECIDE_EPOCH_WORD] = machine.epoch;
  words[SUB_BATCH_HEADER_WORDS + DECIDE_DOUBT_WORD] = rows[0]![OPEN_ROW_WORDS + NoteWord.doubt]!;
  for (let i = 0, at = items; i < rows.length; i += 1, at += DECIDE_ITEM_WORDS) {
    const row = rows[i]!;
    words[at + DecideItemWord.sequence] = row[OpenRowWord.sequence]!;
    words[at + DecideItemWord.sequence + 1] = row[OpenRowWord.sequence + 1]!;
    const notes = (openFlagsOf(row) << 8) | (row[OPEN_ROW_WORDS + NoteWord.ticket]! << 16);
    words[at + DecideItemWord.kind] = kindOf(row) | (hasNotes ? notes : 0);
    words[at + DecideItemWord.earlier] = row[OPEN_ROW_WORDS + NoteWord.earlier]!;
    copyRecord(row, OpenRowWord.record, words, at + DecideItemWord.record);
    if (hasAmounts) copy(row, OpenRowWord.requested, words, amounts + i * 4);
  }
  return words;
}
