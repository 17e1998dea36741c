import { RECORD_WORDS, TRANSFER_ROW_WORDS, TransferWord } from '../../../ledger/layout.ts';
import { omitsAccount } from '../../../ledger/provisional-refusal.ts';
import { creditHome, debitHome } from '../../../ledger/spread.ts';
import { copy, equal, idKey, isZero } from '../../../ledger/u128.ts';
import { ArchivedError } from '../reads/archived.ts';
import type { GatewayDone, RequestHandle } from './api.ts';
import type { GatewayContext } from './context.ts';
import { findHomes } from './find-homes.ts';
import { findHomeRows } from './lookups.ts';

const { debitAccountId, creditAccountId, id, pendingId } = TransferWord;

/**
 * Fills in the accounts that posts and voids in linked chains omit, because a chain can't be routed
 * without them. It copies them into `records` from the pending transfer, which an earlier event
 * creates or a unit stores. If that is archived, the event may be a retry, and gets the accounts of
 * its own stored transfer.
 *
 * An event is left as it is in two cases:
 * - No unit has its pending transfer. When the chain is sent, the units search for it together.
 * - Its own id has failed before, and only units that don't own those accounts remember that
 *   (older releases recorded it only in the chain's first unit). With the accounts it would miss
 *   those units. Events in `searched`, whose pending transfer the units' search has found, are
 *   filled in anyway.
 *
 * `events` are the indexes of whole chains, ascending. `keep` gets each lookup, so that the caller
 * can cancel it. `done` may be called at once. Its `early` events must be retried, because their
 * pending transfer is still in flight, and its `ambiguous` events match several pending transfers.
 */
export function fillAccounts(
  context: GatewayContext,
  records: Uint32Array,
  events: readonly number[],
  searched: ReadonlySet<number> | null,
  keep: (sent: RequestHandle) => void,
  done: (early: readonly number[], ambiguous: readonly number[]) => void,
): void {
  nameByChains(records, events);
  const unnamed = events.filter((event) => omitsAccount(records, event * RECORD_WORDS));
  if (unnamed.length === 0) {
    done([], []);
    return;
  }
  const sent = findHomes(context, records, unnamed, (homes) => {
    const ids = new Uint32Array(unnamed.length * 4);
    unnamed.forEach((event, i) => {
      copy(records, event * RECORD_WORDS + pendingId, ids, i * 4);
    });
    const found: GatewayDone = (_error, rows) => {
      const early: number[] = [];
      let from = 0;
      for (const [i, event] of unnamed.entries()) {
        const { failedIdsIn, isPendingKnown, matches } = homes[i]!;
        const failedIn = searched?.has(event) === true ? [] : failedIdsIn;
        if (from === rows.length || !equal(rows, from, ids, i * 4)) {
          if (failedIn.length === 0 && isPendingKnown) early.push(event);
          continue;
        }
        const hold = matches[0]?.row ?? rows.subarray(from);
        const units = [debitHome(hold, 0), creditHome(hold, 0)].map((at) =>
          context.unitOf(hold, at),
        );
        const isKnown = failedIn.length === 0 || failedIn.some((unit) => units.includes(unit));
        if (isKnown && matches.length < 2) name(records, event, hold, 0);
        from += TRANSFER_ROW_WORDS;
      }
      // A later event's pending transfer may be an event that has only now got its accounts.
      nameByChains(records, events);
      done(
        early,
        unnamed.filter((_, i) => homes[i]!.matches.length > 1),
      );
    };
    const lookUp = (then: GatewayDone) => keep(findHomeRows(context, ids, unnamed.length, then));
    lookUp((error, rows) => {
      if (!(error instanceof ArchivedError)) return found(error, rows);
      for (const i of error.positions) copy(records, unnamed[i]! * RECORD_WORDS + id, ids, i * 4);
      lookUp(found);
    });
  });
  for (const one of sent) keep(one);
}

/**
 * Fills in the accounts of posts and voids whose pending transfer is an earlier one of `events`. A
 * map avoids a quadratic search, since a request can have thousands of events.
 */
function nameByChains(records: Uint32Array, events: readonly number[]): void {
  const made = new Map<string, number>();
  for (const event of events) {
    const at = event * RECORD_WORDS;
    const pending = omitsAccount(records, at)
      ? made.get(idKey(records, at + pendingId))
      : undefined;
    if (pending !== undefined) name(records, event, records, pending);
    made.set(idKey(records, at + id), at);
  }
}

function name(records: Uint32Array, event: number, pending: Uint32Array, p: number): void {
  for (const word of [debitAccountId, creditAccountId]) {
    const at = event * RECORD_WORDS + word;
    if (isZero(records, at)) copy(pending, p + word, records, at);
  }
}
