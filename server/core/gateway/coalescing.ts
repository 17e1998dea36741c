// Request coalescing: single transfers of independent callers share one request if they need the
// same units (have the same route).

import { BLOCKING, PAST_LIMIT } from '../../../ledger/block.ts';
import { hasFlag } from '../../../ledger/fields.ts';
import {
  RECORD_WORDS,
  ResultWord,
  TransferFlag,
  TransferWord,
  WORD_BYTES,
} from '../../../ledger/layout.ts';
import { slotOf } from '../../../ledger/slot.ts';
import { creditHome, debitHome } from '../../../ledger/spread.ts';
import { isZero } from '../../../ledger/u128.ts';
import { copyWords } from '../../../ledger/words.ts';
import type { EvenkeelError } from '../error.ts';
import { NOTED_REQUEST_BYTES_MAX } from '../limits.ts';
import type { GatewayContext } from './context.ts';
import { pickTransfers, RequestNotes } from './noted-records.ts';
import type { Slab } from './slab.ts';

/**
 * Flags that tie a transfer to its neighbours in a request, so that it can't be coalesced with
 * others.
 */
const BINDING = TransferFlag.linked | TransferFlag.imported;
/**
 * Flags with which a transfer may need its credit account's unit before anything is booked: it
 * starts there, or authorization must look the account up there. Such a transfer is batched only
 * with others between the same two units.
 */
const NEEDS_CREDIT_UNIT = TransferFlag.balancingCredit | BLOCKING | PAST_LIMIT;

/**
 * A batch of independent transfers, taken from one client message, that is booked as one request.
 * They are grouped by the units (shards) that they need, so that none waits for an unrelated unit.
 */
export interface RouteGroup {
  readonly records: Uint32Array;
  readonly count: number;
  /** The sequence number of each transfer on its client's stream. */
  readonly numbers: readonly number[];
}

/**
 * Splits a client message of independent transfers into requests, so that no transfer waits for a
 * unit (shard) that it doesn't need. Transfers usually share a request if their debit accounts are
 * in one unit. With `byPairs`, their credit accounts must be in one unit too. `firstNumber` is the
 * first transfer's sequence number on the client's stream.
 */
export function splitByRoute(
  records: Uint32Array,
  count: number,
  firstNumber: number,
  slotOwners: Uint16Array,
  slab: Slab,
  byPairs = false,
): RouteGroup[] {
  const notes = RequestNotes.of(records, count);
  const byRoute = new Map<number, number[]>();
  for (let event = 0; event < count; event += 1) {
    const route = routeOf(records, event * RECORD_WORDS, slotOwners, byPairs) ?? -1 - event;
    const events = byRoute.get(route);
    if (events === undefined) byRoute.set(route, [event]);
    else events.push(event);
  }
  const routes = [...byRoute.values()];
  return (notes === null ? routes : routes.flatMap((events) => inRequests(events, notes))).map(
    (events) => ({
      records: pickTransfers(records, notes, events, slab),
      count: events.length,
      numbers: events.map((event) => firstNumber + event),
    }),
  );
}

/**
 * Splits transfers into groups that each fit into one request together with their remittance
 * information (notes).
 */
function inRequests(events: readonly number[], notes: RequestNotes): number[][] {
  const groups: number[][] = [];
  let bytes = Number.POSITIVE_INFINITY;
  for (const event of events) {
    const own = (RECORD_WORDS + notes.wordsOf(event)) * WORD_BYTES;
    if (bytes + own > NOTED_REQUEST_BYTES_MAX) bytes = 0;
    if (bytes === 0) groups.push([]);
    groups.at(-1)!.push(event);
    bytes += own;
  }
  return groups;
}

/**
 * Returns a batching key for the transfer at word `at`: independent transfers with equal keys may
 * share a request. Null means that it must be sent alone. The key is usually the debit account's
 * unit. With `byPairs`, or if the transfer may need the credit account's unit before it is booked,
 * the key includes that unit too.
 */
export function routeOf(
  records: Uint32Array,
  at: number,
  slotOwners: Uint16Array,
  byPairs: boolean,
): number | null {
  if (goesAlone(records, at)) return null;
  const home = slotOwners[slotOf(records, debitHome(records, at))]!;
  const needsCreditUnit = hasFlag(records, at, NEEDS_CREDIT_UNIT);
  // Authorizing a post or void without a ledger may need a lookup of its pending transfer
  // (bank-rights.ts).
  if (!byPairs && !needsCreditUnit && records[at + TransferWord.ledger] !== 0) return home;
  return (home << 16) | slotOwners[slotOf(records, creditHome(records, at))]!;
}

/**
 * Checks whether a batch of transfers that all debit one unit credits several units, so that its
 * results may arrive at different times. If so, returns the debit unit, and otherwise undefined.
 */
export function debitUnitIfMixed(
  { unitOf }: Pick<GatewayContext, 'unitOf'>,
  records: Uint32Array,
  count: number,
): number | undefined {
  const first = unitOf(records, creditHome(records, 0));
  for (let at = RECORD_WORDS; at < count * RECORD_WORDS; at += RECORD_WORDS) {
    if (unitOf(records, creditHome(records, at)) !== first)
      return unitOf(records, debitHome(records, 0));
  }
  return undefined;
}

/**
 * Whether the transfer at `index` has a result (a status other than 0) among the results of a
 * request of `count` transfers.
 */
export function hasResult(results: Uint32Array, count: number, index: number): boolean {
  return results[(index * results.length) / count + ResultWord.status] !== 0;
}

/**
 * Returns a copy of the results of `events`, taken from the results of a request of `count`
 * transfers.
 */
export function pickResults(
  results: Uint32Array,
  count: number,
  events: readonly number[],
  slab: Slab,
): Uint32Array {
  const stride = results.length / count;
  const picked = slab.take(events.length * stride);
  for (let i = 0; i < events.length; i += 1)
    copyWords(results, events[i]! * stride, picked, i * stride, stride);
  return picked;
}

/**
 * Whether a request of independent transfers failed because of just one of them, before any was
 * begun. They must then be resent one by one, so that only that one fails.
 */
export function isCausedByOne(error: EvenkeelError | null): boolean {
  return error?.code === 'unknown_ledger';
}

/**
 * Returns how many of `count` independent transfers that were sent as one request have a final
 * outcome, given the request's error or results. The rest will be sent again.
 */
export function countEnded(
  count: number,
  error: EvenkeelError | null,
  results: Uint32Array,
): number {
  if (error !== null) return isCausedByOne(error) ? 0 : count;
  let ended = 0;
  for (let i = 0; i < count; i += 1) if (hasResult(results, count, i)) ended += 1;
  return ended;
}

/**
 * Whether a transfer can't be coalesced: it is linked or imported, or it omits an account, as a
 * post or void may, and so could need any unit.
 */
function goesAlone(records: Uint32Array, at: number): boolean {
  return (
    hasFlag(records, at, BINDING) ||
    isZero(records, at + TransferWord.debitAccountId) ||
    isZero(records, at + TransferWord.creditAccountId)
  );
}
