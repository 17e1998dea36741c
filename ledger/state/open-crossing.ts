import type { OpenPlace } from '../handle.ts';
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
 * Opens the next crossing to that unit, which this unit's leader sends until the far unit has
 * answered. The record's timestamp becomes the event's, unless it is imported. `kind` is a
 * CrossingKind, `flags` are bits of OpenFlag, and `clearing` is as in OpenRowWord. Returns the
 * crossing's place in the pool.
 */
export function openCrossing(
  state: LedgerState,
  farUnit: number,
  kind: number,
  flags: number,
  words: Uint32Array,
  at: number,
  clearing: number,
): OpenPlace {
  const { channels, earlier, outcome, time } = state;
  const channel = channels.get(farUnit);
  const place = channels.open(channel, kind, earlier === 0 ? flags : flags | OpenFlag.follows);
  const page = channels.pool.pageOf(place);
  const row = channels.pool.offsetOf(place);
  const record = row + OpenRowWord.record;
  copyRecord(words, at, page, record);
  page[row + OpenRowWord.clearing] = clearing;
  page[row + OpenRowWord.openedAt] = time.lo;
  page[row + OpenRowWord.openedAt + 1] = time.hi;
  page[row + OPEN_ROW_WORDS + HintWord.ticket] = ticketOf(state);
  page[row + OPEN_ROW_WORDS + HintWord.earlier] = earlier;
  if (!isImported(words, at)) {
    page[record + TransferWord.timestamp] = time.lo;
    page[record + TransferWord.timestamp + 1] = time.hi;
  }
  outcome.crossing(farUnit, channel.lastSequence);
  return place;
}

/**
 * Tells whether a new transfer or chain may go to that unit now. Else it has to wait. An
 * expiry never does, and by the first rules nothing did.
 */
export function mayOpen({ channels, ruleVersion }: LedgerState, farUnit: number): boolean {
  return ruleVersion < RuleVersion.common || !channels.isFull(farUnit);
}
