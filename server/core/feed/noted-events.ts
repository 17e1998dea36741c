import { TRANSFER_ROW_WORDS } from '../../../ledger/layout.ts';
import { isNoted, NoteWord } from '../../../ledger/note.ts';
import { idKey } from '../../../ledger/u128.ts';
import { CODE_MAX } from '../access/grant.ts';
import type { Scope } from '../access/scope.ts';
import type { EvenkeelError } from '../error.ts';
import type { Gateway, RequestHandle } from '../gateway/api.ts';
import { ArchivedError } from '../reads/archived.ts';
import { concat } from '../words.ts';
import type { FeedEvent } from './event.ts';

type Done = (error: EvenkeelError | null, events: readonly FeedEvent[]) => void;

/**
 * Fills in the current remittance information (notes) of the feed events' transfers. A post or void
 * without a note gets its pending transfer's note. Returns null if no read was needed and `done`
 * has already been called.
 */
export function addNotes(
  gateway: Pick<Gateway, 'readNotes'>,
  events: readonly FeedEvent[],
  done: Done,
): RequestHandle | null {
  const rows = events
    .flatMap(({ transfer, pending }) => [transfer, pending])
    .filter((row): row is Uint32Array => row !== null && isNoted(row, 0));
  if (rows.length === 0) {
    done(null, events);
    return null;
  }
  return gateway.readNotes(rows, (error, notes) => {
    const noteOf = new Map<Uint32Array | null, Uint32Array | null>(
      rows.map((row, i) => [row, notes[i]!]),
    );
    const withNotes = (event: FeedEvent): FeedEvent => {
      const pendingNote = noteOf.get(event.pending) ?? null;
      const note = event.transfer === null ? null : (noteOf.get(event.transfer) ?? pendingNote);
      return { ...event, note, pendingNote };
    };
    done(error, error === null ? events.map(withNotes) : []);
  });
}

/**
 * Drops the feed events that report erased remittance information of transfers that the reader may
 * not see. Such an event names no account, so if the reader's scope has only some account codes of
 * the ledger, the transfer is looked up through `gateway`, which must enforce that scope. Returns
 * null if `done` has already been called.
 */
export function dropHiddenErasures(
  gateway: Pick<Gateway, 'lookupTransfers'>,
  events: readonly FeedEvent[],
  scope: Scope,
  done: Done,
): RequestHandle | null {
  const unchecked = events.filter(({ erasure }) => {
    const ledger = erasure?.[NoteWord.ledger];
    // Only a grant for all codes includes code 0.
    return ledger !== undefined && !(scope.has(ledger, 0) && scope.has(ledger, CODE_MAX));
  });
  if (unchecked.length === 0) {
    done(null, events);
    return null;
  }
  const ids = concat(unchecked.map(({ erasure }) => erasure!.subarray(0, 4)));
  return gateway.lookupTransfers(ids, unchecked.length, (error, rows) => {
    const shown = new Set<string>();
    for (let at = 0; at < rows.length; at += TRANSFER_ROW_WORDS) shown.add(idKey(rows, at));
    // An archived transfer's accounts are unknown, and the reader may still have its note, so keep
    // the event.
    const archived = error instanceof ArchivedError ? error.positions : null;
    const hidden = new Set(
      unchecked.filter(
        ({ erasure }, i) => !shown.has(idKey(erasure!, 0)) && !archived?.includes(i),
      ),
    );
    done(
      archived === null ? error : null,
      events.filter((event) => !hidden.has(event)),
    );
  });
}
