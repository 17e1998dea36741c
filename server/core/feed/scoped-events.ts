import { NoteWord } from '../../../ledger/note.ts';
import type { Scope } from '../access/scope.ts';
import type { FeedEvent } from './event.ts';

/**
 * Filters feed events by a reader's access scope. Keeps those with an account of this unit in the
 * scope, and removes the record and balances of a side outside it. Erasures of remittance
 * information name no account, so here they are filtered only by ledger (`dropHiddenErasures` does
 * the rest).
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
