import { isPending, timeoutOf } from '../fields.ts';
import { invariant } from '../invariant.ts';
import { CrossingKind, OpenFlag, PendingState, RowKind, TransferWord } from '../layout.ts';
import { clearingOf, otherUnitOf, rowKindOf, rowKindOn } from '../row-kind.ts';
import type { LedgerState } from '../state/state.ts';
import { CREATED, InternalStatus } from '../status.ts';
import { readU64 } from '../words.ts';
import { creditAccountOf, debitAccountOf, notifyFarUnit, releasePending } from './pending-sides.ts';
import { bookWithoutId, recordResolved } from './posting.ts';
import { isPinned } from './undecided.ts';

/**
 * Expires the pending transfer whose key (booking time) is at `at`. Returns CREATED, or
 * `not_expired` if it has already ended, is not due or must wait. For a cross-unit transfer it also
 * queues the expiry for the credit account's unit.
 */
export function expirePending(
  state: LedgerState,
  words: Uint32Array,
  at: number,
  event: number,
): number {
  const { ids, time, deadline, outcome } = state;
  const isFound = ids.locateRow(words, at, event);
  // The transfer was archived and deleted, so it has already ended: unresolved ones are kept.
  if (!isFound && readU64(words, at) <= (ids.horizon?.row ?? 0n)) return InternalStatus.not_expired;
  invariant(isFound, 'the transfer to expire was not found');
  const pending = ids.foundWords;
  const p = ids.foundAt;

  const timeout = timeoutOf(pending, p);
  invariant(isPending(pending, p) && timeout !== 0, 'the transfer to expire has no timeout');
  if (ids.stateOf(pending, p) !== PendingState.pending) return InternalStatus.not_expired;
  const timestamp = p + TransferWord.timestamp;
  deadline.set(pending[timestamp]!, pending[timestamp + 1]!, timeout);
  if (!deadline.isPast(time.lo, time.hi)) return InternalStatus.not_expired;
  // A post or void of the pending transfer is in flight between units, and takes precedence.
  if (state.resolving.has(pending, p + TransferWord.id)) {
    state.timeouts.pause(words[at]!, words[at + 1]!);
    return InternalStatus.not_expired;
  }
  const debit = debitAccountOf(state, pending, p);
  const credit = creditAccountOf(state, pending, p);
  const pinned = isPinned(state, debit) ? debit : credit;
  if (isPinned(state, pinned)) {
    state.timeouts.pauseOn(pinned, words[at]!, words[at + 1]!, deadline.lo, deadline.hi);
    return InternalStatus.not_expired;
  }
  releasePending(state, debit, credit, pending, p, true);
  // An expiry's row repeats the pending transfer's record, including its timestamp.
  outcome.takeTimestamp(pending, timestamp);
  const crossed = rowKindOf(pending, p) === RowKind.debitSide;
  const kind = rowKindOn(
    crossed ? RowKind.debitSideExpiry : RowKind.expiry,
    clearingOf(pending, p),
  );
  const farUnit = otherUnitOf(pending, p);
  ids.resolved.add(bookWithoutId(state, pending, p, debit, credit, kind, farUnit));
  recordResolved(state, pending, p, PendingState.expired);
  outcome.debit = debit;
  const flags = state.isSerializable ? OpenFlag.undelivered : 0;
  if (crossed) notifyFarUnit(state, farUnit, CrossingKind.expiry, flags, pending, p, pending, p);
  else outcome.credit = credit;
  return CREATED;
}
