import { Leg, PendingState, TransferWord } from '../../../ledger/layout.ts';
import { isZero } from '../../../ledger/u128.ts';
import type { Scope } from '../access/scope.ts';
import type { ScanQuery } from '../books/books.ts';
import { u64At } from '../words.ts';
import { boundsOf, FilterBit, FilterWord, hasBit, meetsTransfer, scopeOf } from './filter.ts';
import { collectPage, packPage } from './page.ts';
import { legOf, rowTimestampOf } from './row.ts';
import type { Source } from './source.ts';
import { TimeRows } from './time-rows.ts';

/**
 * A page of the unit's transfers: the page header and rows. A transfer between units is listed by
 * the unit of its debit account, once it is booked there.
 */
export function queryTransfers(source: Source, filter: Uint32Array): Uint32Array {
  const rows = new TimeRows(source, scanSource(filter), {
    ...boundsOf(filter),
    reversed: hasBit(filter, FilterBit.reversed),
  });
  const scope = scopeOf(filter);
  const isWanted = (row: Uint32Array) =>
    legOf(row) < Leg.far &&
    meetsTransfer(filter, row) &&
    (scope === null || mayShow(source, scope, row));
  const page = collectPage({
    limit: filter[FilterWord.limit]!,
    next: (max) => rows.next(max),
    pick: (row) => (isWanted(row) ? row : null),
    timestampOf: rowTimestampOf,
  });
  if (scope === null || page.more) return packPage(page);
  // The last row that was looked at may lie outside, and its time would stand in the page token.
  const last = page.rows.at(-1);
  return packPage({ ...page, position: last === undefined ? 0n : rowTimestampOf(last) });
}

/** The gateway decides on a transfer with an account that this server doesn't know yet. */
function mayShow({ isInside }: Source, scope: Scope, row: Uint32Array): boolean {
  return (
    scope.touches(row[TransferWord.ledger]!) &&
    (isInside?.(scope, row, TransferWord.debitAccountId) !== false ||
      isInside(scope, row, TransferWord.creditAccountId) !== false)
  );
}

/** Chooses the narrowest scan of the books that misses nothing. */
function scanSource(filter: Uint32Array): ScanQuery['source'] {
  const { userData128, userData64, userData32 } = FilterWord;
  if (hasBit(filter, FilterBit.userData128) && !isZero(filter, userData128)) {
    const value = (u64At(filter, userData128 + 2) << 64n) | u64At(filter, userData128);
    return { kind: 'userData', bits: 128, value };
  }
  if (hasBit(filter, FilterBit.userData64) && u64At(filter, userData64) !== 0n) {
    return { kind: 'userData', bits: 64, value: u64At(filter, userData64) };
  }
  if (hasBit(filter, FilterBit.userData32) && filter[userData32] !== 0) {
    return { kind: 'userData', bits: 32, value: BigInt(filter[userData32]!) };
  }
  // The books may call a transfer pending that has been resolved since, but never the other way
  // round.
  if (filter[FilterWord.pendingState] === PendingState.pending) return { kind: 'pending' };
  return { kind: 'all' };
}
