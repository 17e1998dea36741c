import {
  AccountWord,
  BALANCES_WORDS,
  RECORD_WORDS,
  TRANSFER_ROW_WORDS,
} from '../../../ledger/layout.ts';
import { NO_WORDS } from '../../../ledger/words.ts';
import { READ_UNIT_ROWS_MIN } from '../limits.ts';
import { RequestKind } from '../peers/messages.ts';
import { ArchivedError } from '../reads/archived.ts';
import {
  boundsOf,
  FilterBit,
  FilterWord,
  hasBit,
  hasConditions,
  isListed,
} from '../reads/filter.ts';
import { mergePages } from '../reads/merge.ts';
import { PAGE_HEADER_WORDS, type UnitPage, unpackPage } from '../reads/page.ts';
import { TIMESTAMP_MAX } from '../reads/source.ts';
import { decodeToken, type PageCursor } from '../reads/token.ts';
import { concat, putU64 } from '../words.ts';
import { handleOfAll, NO_TOKEN, type PageDone, type RequestHandle } from './api.ts';
import type { GatewayContext } from './context.ts';
import { isPast, mergeOptions, type PageRequest, tokenOf, unitFilter, unitLimit } from './pages.ts';
import { addBalances } from './spread-parts.ts';

const ROW_WORDS = TRANSFER_ROW_WORDS + BALANCES_WORDS;
const NO_PAGE: UnitPage = { more: false, position: 0n, rows: [] };

/** One unit's statement page for its shard (part) of an account that is sharded over all units. */
interface PartResponse {
  /**
   * The account record of the unit's shard, or null if the unit has no shard of the account yet.
   */
  readonly record: Uint32Array | null;
  /**
   * The balances of the unit's shard of the account before the oldest transfer on its page. Empty
   * if that time is archived.
   */
  readonly before: Uint32Array;
  /**
   * The balances of this unit's shard of the account at the point where the page begins: before its
   * first transfer or, if the newest come first, after it. The statement's running balance starts
   * as their sum over all units.
   */
  readonly start: Uint32Array;
  readonly page: UnitPage;
}

const NOTHING: PartResponse = {
  record: null,
  before: new Uint32Array(BALANCES_WORDS),
  start: new Uint32Array(BALANCES_WORDS),
  page: NO_PAGE,
};

/**
 * Reads one statement page of an account that is sharded over all units, by merging the transfers
 * of its shards by time. If balances are requested, each unit returns all transfers of its shard,
 * unfiltered, with the shard's running balances. The balances after a listed transfer are the sums
 * over all shards at that point. Throws EvenkeelError if the page token does not match the query.
 */
export function readSpreadPage(
  context: GatewayContext,
  { filter, token }: PageRequest,
  done: PageDone,
): RequestHandle {
  const kind = RequestKind.accountTransfers;
  const units = context.units();
  const cursors = decodeToken(token, kind, filter, units);
  const own = units.indexOf(context.unitOf(filter, FilterWord.accountId));
  const responses: PartResponse[] = cursors.map(() => NOTHING);
  let waiting = units.length;
  const sent = cursors.map((cursor, i) => {
    const isOver = isPast(filter, cursor);
    const limit = unitLimit(context, filter, i, units.length);
    const query = isOver ? edgeFilter(filter) : partFilter(filter, cursor, limit);
    return context.router.request(cursor.unit, kind, query, (_outcome, words) => {
      if (words.length > 0) responses[i] = read(words, filter, isOver);
      waiting -= 1;
      if (waiting > 0) return;
      if (responses[own]!.record === null) done(null, NO_WORDS, NO_TOKEN);
      else finish(filter, cursors, responses, own, done);
    });
  });
  return handleOfAll(sent);
}

/**
 * Returns the query for the next transfers of one unit's shard of an account. If running balances
 * are wanted, the unit must return all transfers and the gateway filters them, so a query with
 * conditions requests at least READ_UNIT_ROWS_MIN.
 */
function partFilter(filter: Uint32Array, cursor: PageCursor, limit: number): Uint32Array {
  if (!hasBit(filter, FilterBit.balances)) return unitFilter(filter, cursor, limit);
  const wanted = hasConditions(filter) ? Math.max(limit, READ_UNIT_ROWS_MIN) : limit;
  const query = unitFilter(filter, cursor, wanted);
  query[FilterWord.bits]! |= FilterBit.part;
  return query;
}

/**
 * For the statement of an account that is sharded over all units, returns the query for a unit that
 * has no more transfers to list. Its shard's balances still count in the statement's running
 * balance, so the query reads them as of the end of the range. If no balances are wanted, it reads
 * only the account record.
 */
function edgeFilter(filter: Uint32Array): Uint32Array {
  const { from, to } = boundsOf(filter);
  const before = from === 0n ? 0n : from - 1n;
  const query = filter.slice();
  const wantsBalances = hasBit(filter, FilterBit.balances);
  const edge = hasBit(filter, FilterBit.reversed) ? before : to;
  putU64(query, FilterWord.from, wantsBalances ? 0n : TIMESTAMP_MAX);
  putU64(query, FilterWord.to, wantsBalances ? edge : TIMESTAMP_MAX);
  query[FilterWord.limit] = 1;
  if (wantsBalances) query[FilterWord.bits]! |= FilterBit.part | FilterBit.reversed;
  return query;
}

function read(words: Uint32Array, filter: Uint32Array, isOver: boolean): PartResponse {
  const record = words.subarray(PAGE_HEADER_WORDS, PAGE_HEADER_WORDS + RECORD_WORDS);
  if (!hasBit(filter, FilterBit.balances)) {
    const page = isOver ? NO_PAGE : unpackPage(words, RECORD_WORDS, TRANSFER_ROW_WORDS);
    return { ...NOTHING, record, page };
  }
  const beforeAt = PAGE_HEADER_WORDS + RECORD_WORDS;
  const before = words.subarray(beforeAt, beforeAt + BALANCES_WORDS);
  const page = unpackPage(words, RECORD_WORDS + BALANCES_WORDS, ROW_WORDS);
  const [first] = page.rows;
  const isNewestFirst = hasBit(filter, FilterBit.reversed) || isOver;
  const start = isNewestFirst && first !== undefined ? balancesAfter(first) : before;
  return { record, before, start, page: isOver && before.length > 0 ? NO_PAGE : page };
}

function finish(
  filter: Uint32Array,
  cursors: readonly PageCursor[],
  responses: readonly PartResponse[],
  own: number,
  done: PageDone,
): void {
  const kind = RequestKind.accountTransfers;
  const parts = cursors.map((cursor, i) => ({ cursor, page: responses[i]!.page }));
  const options = { ...mergeOptions(filter, kind), counts: isListed.bind(null, filter) };
  const merged = mergePages(parts, options);
  const gone = responses.find(({ before }) => before.length === 0)?.page;
  const error = gone === undefined ? merged.error : new ArchivedError(gone.position);
  if (error !== undefined) {
    done(error, NO_WORDS, NO_TOKEN);
    return;
  }
  const account = responses[own]!.record!.slice();
  const { debitsPending } = AccountWord;
  for (const { record } of responses) {
    if (record === null || record === responses[own]!.record) continue;
    addBalances(account, debitsPending, record, debitsPending);
  }
  const wantsBalances = hasBit(filter, FilterBit.balances);
  const rows = wantsBalances ? withSums(filter, responses, merged.rows) : merged.rows;
  done(null, concat([account, ...rows]), tokenOf(kind, filter, merged.cursors));
}

/**
 * Returns the merged rows that match the filter, each followed by the balances after it, summed
 * over all units.
 */
function withSums(
  filter: Uint32Array,
  responses: readonly PartResponse[],
  merged: readonly Uint32Array[],
): Uint32Array[] {
  const reversed = hasBit(filter, FilterBit.reversed);
  const current = responses.map(({ start }) => start);
  const originOf = new Map(
    responses.flatMap(({ page }, part) => page.rows.map((row, i) => [row, { part, i }] as const)),
  );
  const listed: Uint32Array[] = [];
  for (const row of merged) {
    const { part, i } = originOf.get(row)!;
    const { page, before } = responses[part]!;
    if (!reversed) current[part] = balancesAfter(row);
    const transfer = row.subarray(0, TRANSFER_ROW_WORDS);
    if (isListed(filter, row)) listed.push(concat([transfer, sumOf(current)]));
    const older = page.rows[i + 1];
    if (reversed) current[part] = older === undefined ? before : balancesAfter(older);
  }
  return listed;
}

function balancesAfter(row: Uint32Array): Uint32Array {
  return row.subarray(TRANSFER_ROW_WORDS, ROW_WORDS);
}

function sumOf(parts: readonly Uint32Array[]): Uint32Array {
  const sum = new Uint32Array(BALANCES_WORDS);
  for (const part of parts) addBalances(sum, 0, part, 0);
  return sum;
}
