import type { OpenSlot } from '../handle.ts';
import {
  HintWord,
  OPEN_ROW_WORDS,
  OpenFlag,
  OpenRowWord,
  RuleVersion,
  TransferWord,
} from '../layout.ts';
import { isImported } from '../row-kind.ts';
import { copyRecord } from '../words.ts';
import { ticketOf } from './priorities.ts';
import type { LedgerState } from './state.ts';

/**
 * Registers the record at `at` as an in-flight cross-unit transfer (crossing), and returns its pool
 * slot. The leader then sends it to `farUnit` until that answers. It gets the current timestamp,
 * unless it is imported. `kind` is a CrossingKind, `flags` are OpenFlag bits, and `clearing` is the
 * clearing account's number.
 */
export function openCrossing(
  state: LedgerState,
  farUnit: number,
  kind: number,
  flags: number,
  words: Uint32Array,
  at: number,
  clearing: number,
): OpenSlot {
  const { channels, dependencies, outcome, time } = state;
  const channel = channels.get(farUnit);
  const slot = channels.open(
    channel,
    kind,
    dependencies === 0 ? flags : flags | OpenFlag.dependent,
  );
  const page = channels.pool.pageOf(slot);
  const row = channels.pool.offsetOf(slot);
  const record = row + OpenRowWord.record;
  copyRecord(words, at, page, record);
  page[row + OpenRowWord.clearing] = clearing;
  page[row + OpenRowWord.openedAt] = time.lo;
  page[row + OpenRowWord.openedAt + 1] = time.hi;
  page[row + OPEN_ROW_WORDS + HintWord.ticket] = ticketOf(state);
  page[row + OPEN_ROW_WORDS + HintWord.dependencies] = dependencies;
  if (!isImported(words, at)) {
    page[record + TransferWord.timestamp] = time.lo;
    page[record + TransferWord.timestamp + 1] = time.hi;
  }
  outcome.crossing(farUnit, channel.lastSequence);
  return slot;
}

/**
 * Backpressure: whether a new cross-unit transfer may go to `farUnit` now, rather than wait because
 * too many are in flight. Expiries skip this check, and rule versions before RuleVersion.common
 * have no limit.
 */
export function mayOpen({ channels, ruleVersion }: LedgerState, farUnit: number): boolean {
  return ruleVersion < RuleVersion.common || !channels.isFull(farUnit);
}
