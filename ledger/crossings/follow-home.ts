import { claimedWordOf } from '../crossing-kind.ts';
import { isPost, ledgerOf } from '../fields.ts';
import { NO_ACCOUNT } from '../handle.ts';
import { IdStatus } from '../ids/id-status.ts';
import { invariant } from '../invariant.ts';
import { CrossingKind, PendingState, RowKind, TransferWord } from '../layout.ts';
import { clearingOf, isImported, rowKindOf, rowKindOn } from '../row-kind.ts';
import { HotWord } from '../state/account-store.ts';
import { EarmarkWord } from '../state/earmarks.ts';
import { recordRemainder } from '../state/events.ts';
import { ticketOf } from '../state/priorities.ts';
import type { LedgerState } from '../state/state.ts';
import { CREATED, InternalStatus } from '../status.ts';
import { needClearing } from '../transfers/clearing.ts';
import { releasePending } from '../transfers/pending-sides.ts';
import { addToBalance, bookWithoutId, recordResolved, rowTime } from '../transfers/posting.ts';
import { isPinned } from '../transfers/undecided.ts';

/**
 * Posts, voids or expires the credit side of a cross-unit pending transfer, after the debit
 * account's unit (`homeUnit`) has done so. It can't be refused. Returns CREATED, or `in_flight` if
 * it must be retried later.
 */
export function followDebitUnit(
  state: LedgerState,
  homeUnit: number,
  kind: number,
  record: Uint32Array,
  at: number,
  event: number,
): number {
  const { ids } = state;
  const idStatus = ids.locatePending(record, at + claimedWordOf(kind), event);
  // The pending transfer was prepared here, and the other unit's decision to commit it has not
  // arrived yet.
  if (idStatus === IdStatus.open) return InternalStatus.in_flight;
  const pending = ids.foundWords;
  const p = ids.foundAt;
  invariant(
    idStatus === IdStatus.row && rowKindOf(pending, p) === RowKind.creditSide,
    'a resolved transfer has no credit side here',
  );
  invariant(
    ids.stateOf(pending, p) === PendingState.pending,
    'a pending transfer is resolved twice',
  );
  const credit = state.accounts.find(pending, p + TransferWord.creditAccountId);
  invariant(credit !== NO_ACCOUNT, 'a pending transfer lost its credit account');
  // Wait for the in-flight transfer that needs this account unchanged. It never waits itself, so
  // this can't deadlock.
  if (isPinned(state, credit)) {
    state.priorities.claim(credit, ticketOf(state));
    return InternalStatus.in_flight;
  }
  const priority = state.earmarks.count(credit, EarmarkWord.priority);
  if (priority !== 0 && priority === state.ticket) state.priorities.served.add(credit);
  const number = clearingOf(pending, p);
  const clearing = needClearing(state, ledgerOf(pending, p), homeUnit, number);
  const isExpiry = kind === CrossingKind.expiry;
  const posts = !isExpiry && isPost(record, at);
  releasePending(state, clearing, credit, pending, p, !posts);
  if (posts) {
    addToBalance(state, clearing, HotWord.debitsPosted, record, at + TransferWord.amount);
    addToBalance(state, credit, HotWord.creditsPosted, record, at + TransferWord.amount);
  }
  const [booked, b] = isExpiry ? [pending, p] : [record, at];
  state.outcome.takeTimestamp(booked, b + TransferWord.timestamp);
  const rowKind = rowKindOn(isExpiry ? RowKind.creditSideExpiry : RowKind.creditSide, number);
  const time = rowTime(state, !isExpiry && isImported(record, at));
  ids.resolved.add(bookWithoutId(state, booked, b, clearing, credit, rowKind, homeUnit, time));
  if (posts) recordRemainder(state, pending, p);
  const ended = posts ? PendingState.posted : PendingState.voided;
  recordResolved(state, pending, p, isExpiry ? PendingState.expired : ended);
  return CREATED;
}
