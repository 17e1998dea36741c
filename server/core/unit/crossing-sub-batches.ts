import { crossingKindOf, openFlagsOf } from '../../../ledger/crossing-kind.ts';
import {
  COMPLETE_EPOCH_WORD,
  COMPLETE_ITEM_WORDS,
  CrossingKind,
  DECIDE_EPOCH_WORD,
  DECIDE_HEADER_WORDS,
  DECIDE_ITEM_WORDS,
  DECIDE_PROVISIONAL_WORD,
  DecideItemWord,
  HintWord,
  OPEN_ROW_WORDS,
  OpenFlag,
  OpenRowWord,
  RESULT_WORDS,
  ResultFlag,
  ResultWord,
  SUB_BATCH_HEADER_WORDS,
  SubBatchFlag,
  SubBatchKind,
  SubBatchWord,
} from '../../../ledger/layout.ts';
import type { Machine } from '../../../ledger/machine/machine.ts';
import { isBalancing } from '../../../ledger/row-kind.ts';
import { CREATED, InternalStatus } from '../../../ledger/status.ts';
import { copy } from '../../../ledger/u128.ts';
import { copyRecord, writeSafeU64 } from '../../../ledger/words.ts';

/**
 * Builds the request (Decide) that asks the other unit, `farUnit`, to book or refuse its side of
 * these cross-unit transfers. They are given by sequence number, and must be in flight.
 */
export function decideOf(
  machine: Machine,
  farUnit: number,
  sequences: readonly number[],
): Uint32Array {
  const { openRows } = machine;
  const count = sequences.length;
  let flags = SubBatchFlag.hints | SubBatchFlag.notes;
  const items = SUB_BATCH_HEADER_WORDS + DECIDE_HEADER_WORDS;
  const amounts = items + count * DECIDE_ITEM_WORDS;
  const all = new Uint32Array(amounts + count * 4);
  for (let i = 0, at = items; i < count; i += 1, at += DECIDE_ITEM_WORDS) {
    const slot = machine.findOpen(farUnit, sequences[i]!);
    const rows = openRows.pageOf(slot);
    const row = openRows.offsetOf(slot);
    const hints = row + OPEN_ROW_WORDS;
    const kind = crossingKindOf(rows, row);
    const openFlags = openFlagsOf(rows, row);
    if ((openFlags & OpenFlag.balances) !== 0) flags |= SubBatchFlag.balances;
    if (kind === CrossingKind.chain) {
      if (isBalancing(rows, row + OpenRowWord.record)) flags |= SubBatchFlag.amounts;
      copy(rows, row + OpenRowWord.requested, all, amounts + i * 4);
    }
    if (i === 0)
      all[SUB_BATCH_HEADER_WORDS + DECIDE_PROVISIONAL_WORD] = rows[hints + HintWord.provisional]!;
    all[at + DecideItemWord.sequence] = rows[row + OpenRowWord.sequence]!;
    all[at + DecideItemWord.sequence + 1] = rows[row + OpenRowWord.sequence + 1]!;
    const hinted = (openFlags << 8) | (rows[hints + HintWord.ticket]! << 16);
    all[at + DecideItemWord.kind] = kind | hinted;
    all[at + DecideItemWord.dependencies] = rows[hints + HintWord.dependencies]!;
    copyRecord(rows, row + OpenRowWord.record, all, at + DecideItemWord.record);
  }
  all.set(machine.finishedThrough(farUnit), SUB_BATCH_HEADER_WORDS);
  all[SUB_BATCH_HEADER_WORDS + DECIDE_EPOCH_WORD] = machine.epoch;
  return withHeader(all, amounts, SubBatchKind.decide, flags, count, machine.unit);
}

/**
 * Builds the log command (Complete) that finishes cross-unit transfers in the unit that started
 * them. `results` are the decisions of the other unit, `farUnit`, on the transfers with these
 * sequence numbers. Returns null if it decided none.
 */
export function completeOf(
  farUnit: number,
  sequences: readonly number[],
  results: Uint32Array,
): Uint32Array | null {
  const stride = results.length / sequences.length;
  let count = 0;
  for (let at = 0; at < results.length; at += stride) count += Number(isDecision(results[at]!));
  if (count === 0) return null;
  const amounts = SUB_BATCH_HEADER_WORDS + count * COMPLETE_ITEM_WORDS;
  const all = new Uint32Array(amounts + count * 4);
  let flags = stride === RESULT_WORDS ? 0 : SubBatchFlag.balances;
  for (let i = 0, item = 0, at = 0; i < sequences.length; i += 1, at += stride) {
    const status = results[at + ResultWord.status]!;
    if (!isDecision(status)) continue;
    const to = SUB_BATCH_HEADER_WORDS + item * COMPLETE_ITEM_WORDS;
    // The result's own sequence can't be used: if a chain went on to a further unit, it is that of
    // the far unit's crossing.
    writeSafeU64(all, to, sequences[i]!);
    all[to + 2] = status;
    all[to + COMPLETE_EPOCH_WORD] = results[at + ResultWord.epoch]!;
    if (status === CREATED && (results[at + ResultWord.flags]! & ResultFlag.amount) !== 0) {
      flags |= SubBatchFlag.amounts;
      copy(results, at + ResultWord.amount, all, amounts + item * 4);
    }
    item += 1;
  }
  return withHeader(all, amounts, SubBatchKind.complete, flags, count, farUnit);
}

/**
 * Whether the other unit's status for a cross-unit transfer is an outcome (booked or refused) that
 * this unit should now record in its log. Two statuses are not: `in_flight` means that there is no
 * outcome yet, and `decision_forgotten` that this unit has recorded it before.
 */
function isDecision(status: number): boolean {
  return status !== InternalStatus.decision_forgotten && status !== InternalStatus.in_flight;
}

/**
 * Finishes a log command whose body is already in `all`: writes its header, and returns it. The
 * body ends with space for a list of amounts, from word offset `amounts` on, which is cut off
 * unless `flags` has SubBatchFlag.amounts.
 */
function withHeader(
  all: Uint32Array,
  amounts: number,
  kind: number,
  flags: number,
  count: number,
  unit: number,
): Uint32Array {
  const words = (flags & SubBatchFlag.amounts) === 0 ? all.subarray(0, amounts) : all;
  words[SubBatchWord.kindAndFlags] = (flags << 16) | kind;
  words[SubBatchWord.count] = count;
  words[SubBatchWord.bodyWords] = words.length - SUB_BATCH_HEADER_WORDS;
  words[SubBatchWord.unit] = unit;
  return words;
}
