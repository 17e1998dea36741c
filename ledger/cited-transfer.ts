// Refusals that cite a stored transfer, and so tell the caller that it is booked. A unit gives them
// as soon as it has its own row, which may be before the transfer's other units have theirs.

import { TransferWord } from './layout.ts';
import { isRefusal, TransferStatus } from './status.ts';

/** The value of `citedIdWordOf` for a status that says nothing about a stored transfer. */
export const NOT_CITED = -1;

/**
 * The statuses by name that cite the transfer with the same id, and those that cite the pending
 * transfer. `exists_archived` is left out, because no read shows an archived transfer.
 */
const CITES_OWN_ID = /^exists(_with_|$)/;
const CITES_PENDING_ID = /pending_transfer_(not_pending|has_different|already|expired|amount)/;

const CITED_WORDS = new Map<number, number>(
  Object.entries(TransferStatus).map(([name, status]) => {
    if (CITES_OWN_ID.test(name)) return [status, TransferWord.id];
    return [status, CITES_PENDING_ID.test(name) ? TransferWord.pendingId : NOT_CITED];
  }),
);

/**
 * Returns the word offset, in a transfer's record, of the id of the stored transfer that its result
 * `status` cites, or NOT_CITED.
 */
export function citedIdWordOf(status: number): number {
  return isRefusal(status) ? (CITED_WORDS.get(status) ?? NOT_CITED) : NOT_CITED;
}
