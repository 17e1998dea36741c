import { isUnnamed } from '../../../ledger/doubt.ts';
import { RECORD_WORDS, TRANSFER_ROW_WORDS, TransferWord } from '../../../ledger/layout.ts';
import { creditHome, debitHome } from '../../../ledger/spread.ts';
import { copy, isZero } from '../../../ledger/u128.ts';
import { sameId } from '../books/row.ts';
import { ArchivedError } from '../reads/archived.ts';
import type { GatewayDone, RequestHandle } from './api.ts';
import type { GatewayContext } from './context.ts';
import { findHomes } from './find-homes.ts';
import { TransferLookup } from './lookups.ts';

const { debitAccountId, creditAccountId, id, pendingId } = TransferWord;

/**
 * Writes both accounts into the posts and voids of chains, because they tell which units take part.
 * They are those of the pending transfer, which either the chain itself makes or a unit knows.
 *
 * An event whose pending transfer nobody knows stays unnamed. The units then search for it together
 * (ledger/doubt.ts). Older rules burnt its id in the chain's first unit alone. So the event also stays
 * unnamed if its id is burnt only where it would not go once named, unless it is in `searched`.
 *
 * An event whose pending transfer is archived may be a repeat, and gets the accounts of its own row.
 *
 * `events` holds whole chains in ascending order. `keep` gets each request that is sent. `done` may
 * be called at once. It gets the events whose pending transfers are still on their way, which must
 * be tried again, since nobody knows yet what becomes of those. It also gets those that could mean
 * several holds.
 */
export function nameAccounts(
  context: GatewayContext,
  records: Uint32Array,
  events: readonly number[],
  searched: ReadonlySet<number> | null,
  keep: (asked: RequestHandle) => void,
  done: (early: readonly number[], ambiguous: readonly number[]) => void,
): void {
  nameByChains(records, events);
  const unnamed = events.filter((event) => isUnnamed(records, event * RECORD_WORDS));
  if (unnamed.length === 0) {
    done([], []);
    return;
  }
  const asked = findHomes(context, records, unnamed, (homes) => {
    const ids = new Uint32Array(unnamed.length * 4);
    unnamed.forEach((event, i) => {
      copy(records, event * RECORD_WORDS + pendingId, ids, i * 4);
    });
    const found: GatewayDone = (_error, rows) => {
      const early: number[] = [];
      let from = 0;
      for (const [i, event] of unnamed.entries()) {
        const { failedIdsIn, isPendingKnown, holds } = homes[i]!;
        const burnt = searched?.has(event) === true ? [] : failedIdsIn;
        if (from === rows.length || !sameId(rows, from, ids, i * 4)) {
          if (burnt.length === 0 && isPendingKnown) early.push(event);
          continue;
        }
        const hold = holds[0]?.row ?? rows.subarray(from);
        const units = [debitHome(hold, 0), creditHome(hold, 0)].map((at) =>
          context.unitOf(hold, at),
        );
        const isKnown = burnt.length === 0 || burnt.some((unit) => units.includes(unit));
        if (isKnown && holds.length < 2) name(records, event, hold, 0);
        from += TRANSFER_ROW_WORDS;
      }
      // A member may name one as its pending transfer that has got its accounts only now.
      nameByChains(records, events);
      done(
        early,
        unnamed.filter((_, i) => homes[i]!.holds.length > 1),
      );
    };
    const lookUp = (then: GatewayDone) =>
      keep(new TransferLookup(context, ids, unnamed.length, then));
    lookUp((error, rows) => {
      if (!(error instanceof ArchivedError)) return found(error, rows);
      for (const i of error.positions) copy(records, unnamed[i]! * RECORD_WORDS + id, ids, i * 4);
      lookUp(found);
    });
  });
  for (const one of asked) keep(one);
}

/**
 * Names accounts from pending transfers that earlier events make. The map avoids a search for each
 * event, since a request holds thousands.
 */
function nameByChains(records: Uint32Array, events: readonly number[]): void {
  const idAt = (at: number) => records.subarray(at, at + 4).join();
  const made = new Map<string, number>();
  for (const event of events) {
    const at = event * RECORD_WORDS;
    const pending = isUnnamed(records, event * RECORD_WORDS)
      ? made.get(idAt(at + pendingId))
      : undefined;
    if (pending !== undefined) name(records, event, records, pending);
    made.set(idAt(at + id), at);
  }
}

function name(records: Uint32Array, event: number, pending: Uint32Array, p: number): void {
  for (const word of [debitAccountId, creditAccountId]) {
    const at = event * RECORD_WORDS + word;
    if (isZero(records, at)) copy(pending, p + word, records, at);
  }
}
