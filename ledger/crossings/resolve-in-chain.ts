import { flagsOf, timeoutOf } from '../fields.ts';
import type { OpenSlot } from '../handle.ts';
import { IdStatus } from '../ids/id-status.ts';
import { invariant } from '../invariant.ts';
import {
  CrossingKind,
  OpenFlag,
  OpenRowWord,
  RowKind,
  RowKindFlag,
  TransferRowWord,
  TransferWord,
} from '../layout.ts';
import { otherUnitOf, rowKindOf } from '../row-kind.ts';
import { mayOpen, openCrossing } from '../state/open-crossing.ts';
import type { LedgerState } from '../state/state.ts';
import { CREATED, InternalStatus, TransferStatus } from '../status.ts';
import { OK } from '../transfers/amount-rules.ts';
import { addEarmark } from '../transfers/earmark.ts';
import { bookResolution, statusOfResolution } from '../transfers/resolve-pending.ts';
import { copy } from '../u128.ts';
import { copyRecord } from '../words.ts';

const W = TransferWord;

// Posts and voids in linked chains that span units. Until the chain commits or aborts, the pending
// transfer is unchanged and locked against other posts and voids. The pending amount covers what is
// posted, so a post or void can never reduce an available balance.

/**
 * Checks a post or void in a linked chain that spans units, books it tentatively, and returns its
 * status. The caller must have opened the undo log, and put the transfer's timestamp into
 * `state.outcome`.
 */
export function tryResolve(
  state: LedgerState,
  words: Uint32Array,
  at: number,
  event: number,
): number {
  invariant(state.chain.open, 'a post or void is tried outside an undoable chain');
  const { ids } = state;
  const idStatus = ids.locatePending(words, at + W.pendingId, event);
  if (idStatus === IdStatus.open) return InternalStatus.in_flight;
  if (idStatus === IdStatus.archived) return TransferStatus.pending_transfer_archived;
  if (idStatus !== IdStatus.row) return TransferStatus.pending_transfer_not_found;
  const pending = ids.foundWords;
  const p = ids.foundAt;
  if (state.resolving.has(pending, p + W.id)) return InternalStatus.in_flight;
  const flags = flagsOf(words, at);
  const status = statusOfResolution(state, words, at, flags, pending, p);
  if (status !== OK) return status;
  bookResolution(state, words, at, ids.hashOf(words, at + W.id), pending, p, RowKindFlag.chained);
  return CREATED;
}

/**
 * Starts the two-phase commit of a single post or void whose credit account is in another unit
 * (shard), and returns its status. It is sent like a linked chain of one transfer, so that the
 * other unit can refuse it if that account is closed.
 *
 * The caller must have checked this unit's rules, and left the pending transfer in
 * `state.ids.foundWords`.
 */
export function openResolution(
  state: LedgerState,
  words: Uint32Array,
  at: number,
  event: number,
): number {
  const { foundWords: pending, foundAt: p } = state.ids;
  const { draft } = state;
  invariant(
    rowKindOf(pending, p) === RowKind.debitSide,
    'a post or void starts off the debit side',
  );
  invariant(!state.chain.open, 'a crossing opens inside an undoable chain');
  const farUnit = otherUnitOf(pending, p);
  if (!mayOpen(state, farUnit)) return InternalStatus.in_flight;
  copyRecord(words, at, draft, 0);
  copy(pending, p + W.debitAccountId, draft, W.debitAccountId);
  copy(pending, p + W.creditAccountId, draft, W.creditAccountId);
  const flags = state.wantsBalances ? OpenFlag.balances : 0;
  const slot = openCrossing(state, farUnit, CrossingKind.chain, flags, draft, 0, 0);
  describeResolution(state, slot, event);
  addEarmark(state, slot);
  return InternalStatus.crossing_opened;
}

/**
 * A post or void may omit its amount and ledger, but balance snapshots list in-flight transfers and
 * need both. So this copies them from the pending transfer into the in-flight post or void at
 * `slot`. The pending transfer may itself be in flight, in the same linked chain.
 */
export function describeResolution(
  { ids, channels }: LedgerState,
  slot: OpenSlot,
  event: number,
): void {
  const page = channels.pool.pageOf(slot);
  const row = channels.pool.offsetOf(slot);
  const record = row + OpenRowWord.record;
  const idStatus = ids.locatePending(page, record + W.pendingId, event);
  const isFound = idStatus === IdStatus.row || idStatus === IdStatus.open;
  invariant(isFound, 'a chain resolves an unknown transfer');
  copy(ids.foundWords, ids.foundAt + W.amount, page, row + OpenRowWord.released);
  page[record + W.ledger] = ids.foundWords[ids.foundAt + W.ledger]!;
}

/**
 * Commits or aborts the prepared cross-unit post or void at `slot`: books it if the status
 * `decided` is CREATED. Either way it first restarts the pending transfer's expiry timer, which may
 * have been paused meanwhile.
 */
export function settleResolution(
  state: LedgerState,
  slot: OpenSlot,
  decided: number,
  event: number,
): void {
  const { channels, deadline, ids, timeouts } = state;
  const words = channels.pool.pageOf(slot);
  const record = channels.pool.offsetOf(slot) + OpenRowWord.record;
  const idStatus = ids.locatePending(words, record + W.pendingId, event);
  if (idStatus !== IdStatus.row) {
    invariant(decided !== CREATED, 'a committed chain resolves a missing transfer');
    return;
  }
  const pending = ids.foundWords;
  const p = ids.foundAt;
  const timeout = timeoutOf(pending, p);
  if (timeout !== 0 && rowKindOf(pending, p) !== RowKind.creditSide) {
    const [made, key] = [p + W.timestamp, p + TransferRowWord.rowTimestamp];
    deadline.set(pending[made]!, pending[made + 1]!, timeout);
    timeouts.resume(pending[key]!, pending[key + 1]!, deadline.lo, deadline.hi);
  }
  if (decided !== CREATED) return;
  const hash = ids.hashOf(words, record + W.id);
  bookResolution(state, words, record, hash, pending, p, RowKindFlag.chained);
}
