import { claimAccount } from '../accounts/account-member.ts';
import { crossingKindOf } from '../crossing-kind.ts';
import { Digest } from '../digest.ts';
import { Horizon } from '../horizon.ts';
import { invariant } from '../invariant.ts';
import {
  CrossingKind,
  OPEN_ROW_WORDS,
  SLOT_COUNT,
  TIMEOUT_ROW_WORDS,
  TimeoutRowWord,
} from '../layout.ts';
import type { LedgerState } from '../state/state.ts';
import { addEarmark } from '../transfers/earmark.ts';
import { isZero } from '../u128.ts';
import type { BooksImage } from '../write-batch.ts';

/**
 * Fills a new ledger state from what the unit's database has stored (`image`). Booked transfers are
 * not loaded: they are looked up on demand.
 */
export function loadState(state: LedgerState, image: BooksImage): void {
  invariant(image.unit === state.unit, 'these are the books of another unit');
  state.digest = Digest.parse(image.digest);
  state.ruleVersion = image.ruleVersion;
  if (image.slots !== null) {
    invariant(image.slots.length === SLOT_COUNT, 'the stored slot table has a wrong size');
    state.slots = image.slots.slice();
  }
  state.accounts.reserve(image.accountCount);
  for (const rows of image.accounts) state.accounts.load(rows);
  state.lastRowLo = Number(image.lastRowTimestamp & 0xffff_ffffn) | 0;
  state.lastRowHi = Number(image.lastRowTimestamp >> 32n);
  for (const rows of image.timeouts) loadTimeouts(state, rows);
  for (const row of image.blocks) state.blocks.change(row, 0, 1, false);
  state.seals.load(image.seals);
  state.events.last = image.eventCount;
  state.keyGeneration = image.keyGeneration;
  const { channels, ids } = state;
  if (image.horizon !== undefined) ids.horizon = new Horizon(image.horizon);
  channels.load(image.channels, image.opened, image.decisions);
  for (let at = 0; at < image.opened.length; at += OPEN_ROW_WORDS) {
    const slot = channels.loadOpen(image.opened, at);
    if (crossingKindOf(image.opened, at) === CrossingKind.account) claimAccount(state, slot);
    else addEarmark(state, slot);
  }
  const hasIds = !isZero(image.maxTransferId, 0);
  if (hasIds || image.transferCount > 0) ids.evicted.load(image.maxTransferId, image.transferCount);
}

function loadTimeouts({ timeouts }: LedgerState, rows: Uint32Array): void {
  for (let at = 0; at < rows.length; at += TIMEOUT_ROW_WORDS) {
    const timestamp = at + TimeoutRowWord.timestamp;
    const deadline = at + TimeoutRowWord.deadline;
    timeouts.add(rows[timestamp]!, rows[timestamp + 1]!, rows[deadline]!, rows[deadline + 1]!);
  }
}
