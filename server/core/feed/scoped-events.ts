import { NoteWord } from '../../../ledger/note.ts';
import type { Scope } from '../access/scope.ts';
import type { FeedEvent } from './event.ts';

/**
 * Keeps the events that have an account of this unit inside the scope, without record and balances
 * of a side that lies outside. A side in another unit has an event of its own there. Erasures are
 * kept by their ledger, and `dropHiddenErasures` does the rest.
 */
export function scopedEvents(events: readonly FeedEvent[], scope: Scope): readonly FeedEvent[] {
  if (scope.isAll) return events;
  const isInside = (account: Uint32Array | null) =>
    account !== null && scope.hasAccount(account, 0);
  return events
    .filter(({ erasure, account, debitAccount, creditAccount }) =>
      erasure === undefined
        ? [account, debitAccount, creditAccount].some(isInside)
        : scope.touches(erasure[NoteWord.ledger]!),
    )
    .map((event) => ({
      ...event,
      ...(!isInside(event.debitAccount) && { debitAccount: null, debitBalances: null }),
      ...(!isInside(event.creditAccount) && { creditAccount: null, creditBalances: null }),
    }));
}
