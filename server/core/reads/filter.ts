import { ledgerOf, lowHalf } from '../../../ledger/fields.ts';
import {
  AccountWord,
  PendingState,
  TransferRowWord,
  TransferWord,
  WORD_BYTES,
} from '../../../ledger/layout.ts';
import { equal, greater, u128Words } from '../../../ledger/u128.ts';
import { equalU64 } from '../../../ledger/words.ts';
import { NOTE_CHARACTERS_MAX } from '../../../proto/note.ts';
import { SCOPE_RANGE_WORDS, Scope } from '../access/scope.ts';
import { READ_ROWS_MAX } from '../limits.ts';
import { concat, putU64, u64At } from '../words.ts';
import type {
  AccountFilter,
  AccountsRequest,
  AccountTransfersRequest,
  AmountBounds,
  TransferFilter,
} from './query.ts';
import { isTransfer, sideOfAccount } from './row.ts';
import { TIMESTAMP_MAX } from './source.ts';

/**
 * Size in u32 words of a packed query filter, which the gateway sends to units for every paged
 * read. The caller's access scope may follow, and then a payment reference to search for.
 */
export const FILTER_WORDS = 28;
/**
 * Size in words of the payment reference that a query filter searches for: its length in bytes,
 * then up to 4 bytes per character.
 */
const REFERENCE_WORDS = 1 + NOTE_CHARACTERS_MAX.reference;
export const FilterWord = {
  /** The FilterBit values that are set. */
  bits: 0,
  limit: 1,
  /**
   * Start (u64) of the inclusive time range that ends at `to`. It bounds the time of booking in the
   * unit for transfers, and of creation for accounts.
   */
  from: 2,
  to: 4,
  userData128: 6,
  userData64: 10,
  userData32: 12,
  ledger: 13,
  code: 14,
  /** The PendingState to match, or 0 for any. */
  pendingState: 15,
  /** Start (u128) of the inclusive range of amounts that ends at `amountMax`. */
  amountMin: 16,
  amountMax: 20,
  accountId: 24,
  /**
   * In a query for the accounts of a single unit, that unit. It overlays `accountId`, which such a
   * query doesn't use.
   */
  unit: 24,
  /**
   * In a query for the accounts of a single unit, the time (u64) as of which to report balances. 0
   * means now.
   */
  at: 26,
} as const;

/**
 * The bits of a packed query filter. The first 5 each enable the filter field of that name; the
 * others are options.
 */
export const FilterBit = {
  userData128: 1 << 0,
  userData64: 1 << 1,
  userData32: 1 << 2,
  ledger: 1 << 3,
  code: 1 << 4,
  onlyDebits: 1 << 5,
  onlyCredits: 1 << 6,
  reversed: 1 << 7,
  balances: 1 << 8,
  /**
   * Marks a query for one shard of an account that is sharded over all units. The unit ignores the
   * filter's conditions, and returns every booking in the time range with its running balances. The
   * gateway needs them all to compute the whole account's balances.
   */
  part: 1 << 9,
  scoped: 1 << 10,
  oneUnit: 1 << 11,
  /**
   * Limits the rows scanned to hardly more than the page size, for a query that is one of many in a
   * request. That only ends a page sooner, so page tokens don't depend on this bit.
   */
  brief: 1 << 12,
  pastHorizon: 1 << 13,
  /** Makes a query of an account's transfers apply the range from `amountMin` to `amountMax`. */
  amounts: 1 << 14,
  blocks: 1 << 16,
  reference: 1 << 20,
} as const;
const CONDITIONS =
  FilterBit.userData128 |
  FilterBit.userData64 |
  FilterBit.userData32 |
  FilterBit.ledger |
  FilterBit.code |
  FilterBit.onlyDebits |
  FilterBit.onlyCredits |
  FilterBit.amounts;

export function packAccountTransfers(query: AccountTransfersRequest): Uint32Array {
  const words = packShared(query);
  words.set(query.accountId.subarray(0, 4), FilterWord.accountId);
  if (query.side === 'debits') words[FilterWord.bits]! |= FilterBit.onlyDebits;
  if (query.side === 'credits') words[FilterWord.bits]! |= FilterBit.onlyCredits;
  if (query.balances === true) words[FilterWord.bits]! |= FilterBit.balances;
  if (query.blocks === true) words[FilterWord.bits]! |= FilterBit.blocks;
  if (query.isBrief === true) words[FilterWord.bits]! |= FilterBit.brief;
  if ((query.amountMin ?? query.amountMax) !== undefined)
    words[FilterWord.bits]! |= FilterBit.amounts;
  putAmounts(words, query);
  return words;
}

function putAmounts(words: Uint32Array, query: AmountBounds): void {
  words.set(u128Words(query.amountMin ?? 0n), FilterWord.amountMin);
  if (query.amountMax !== undefined) words.set(u128Words(query.amountMax), FilterWord.amountMax);
}

export function packTransferQuery(query: TransferFilter): Uint32Array {
  const words = packShared(query);
  words[FilterWord.pendingState] = query.pendingState ?? PendingState.none;
  putAmounts(words, query);
  if (query.pastHorizon === true) words[FilterWord.bits]! |= FilterBit.pastHorizon;
  if (query.reference === undefined) return words;
  words[FilterWord.bits]! |= FilterBit.reference;
  const reference = new Uint32Array(REFERENCE_WORDS);
  reference[0] = query.reference.length;
  new Uint8Array(reference.buffer, WORD_BYTES).set(query.reference);
  return concat([words, reference]);
}

export function packAccountQuery(query: AccountsRequest): Uint32Array {
  const words = packShared(query);
  if (query.unit === undefined) return words;
  words[FilterWord.bits]! |= FilterBit.oneUnit;
  words[FilterWord.unit] = query.unit;
  putU64(words, FilterWord.at, query.at ?? 0n);
  return words;
}

function packShared(query: AccountFilter): Uint32Array {
  const words = new Uint32Array(FILTER_WORDS + (query.scope?.words.length ?? 0));
  let bits = query.reversed ? FilterBit.reversed : 0;
  words[FilterWord.limit] = query.limit;
  putU64(words, FilterWord.from, query.fromTimestamp);
  putU64(words, FilterWord.to, query.toTimestamp);
  words.fill(0xffff_ffff, FilterWord.amountMax, FilterWord.amountMax + 4);
  if (query.userData128 !== undefined) {
    bits |= FilterBit.userData128;
    words.set(u128Words(query.userData128), FilterWord.userData128);
  }
  if (query.userData64 !== undefined) {
    bits |= FilterBit.userData64;
    putU64(words, FilterWord.userData64, query.userData64);
  }
  if (query.userData32 !== undefined) {
    bits |= FilterBit.userData32;
    words[FilterWord.userData32] = query.userData32;
  }
  if (query.ledger !== undefined) {
    bits |= FilterBit.ledger;
    words[FilterWord.ledger] = query.ledger;
  }
  if (query.code !== undefined) {
    bits |= FilterBit.code;
    words[FilterWord.code] = query.code;
  }
  if (query.scope !== undefined) {
    bits |= FilterBit.scoped;
    words.set(query.scope.words, FILTER_WORDS);
  }
  words[FilterWord.bits] = bits;
  return words;
}

export function hasBit(filter: Uint32Array, bit: number): boolean {
  return (filter[FilterWord.bits]! & bit) !== 0;
}

export function filterCode(filter: Uint32Array): number | null {
  return hasBit(filter, FilterBit.code) ? filter[FilterWord.code]! : null;
}

export function scopeOf(filter: Uint32Array): Scope | null {
  return hasBit(filter, FilterBit.scoped)
    ? new Scope(filter.subarray(FILTER_WORDS, endOfScope(filter)))
    : null;
}

export function wantedReference(filter: Uint32Array): Uint8Array | null {
  if (!hasBit(filter, FilterBit.reference)) return null;
  const at = endOfScope(filter);
  return new Uint8Array(filter.slice(at + 1).buffer).subarray(0, filter[at]);
}

function endOfScope(filter: Uint32Array): number {
  return filter.length - (hasBit(filter, FilterBit.reference) ? REFERENCE_WORDS : 0);
}

export function boundsOf(filter: Uint32Array): { readonly from: bigint; readonly to: bigint } {
  return { from: u64At(filter, FilterWord.from), to: u64At(filter, FilterWord.to) };
}

/**
 * Whether an account or transfer record matches the filter's user data, ledger and code, which both
 * kinds of record have at the same offsets.
 */
export function meetsShared(filter: Uint32Array, record: Uint32Array): boolean {
  const bits = filter[FilterWord.bits]!;
  return (
    ((bits & FilterBit.code) === 0 ||
      lowHalf(record[AccountWord.codeAndFlags]!) === filter[FilterWord.code]) &&
    ((bits & FilterBit.ledger) === 0 || ledgerOf(record) === filter[FilterWord.ledger]) &&
    ((bits & FilterBit.userData32) === 0 ||
      record[AccountWord.userData32] === filter[FilterWord.userData32]) &&
    ((bits & FilterBit.userData64) === 0 ||
      equalU64(record, AccountWord.userData64, filter, FilterWord.userData64)) &&
    ((bits & FilterBit.userData128) === 0 ||
      equal(record, AccountWord.userData128, filter, FilterWord.userData128))
  );
}

/**
 * Whether a transfer row matches the filter, except for the time range, which the caller checks.
 * The row's pending state must be current.
 */
export function meetsTransfer(filter: Uint32Array, row: Uint32Array): boolean {
  const state = filter[FilterWord.pendingState]!;
  return (
    meetsShared(filter, row) &&
    (state === PendingState.none || row[TransferRowWord.pendingState] === state) &&
    meetsAmounts(filter, row)
  );
}

function meetsAmounts(filter: Uint32Array, row: Uint32Array): boolean {
  return (
    !greater(filter, FilterWord.amountMin, row, TransferWord.amount) &&
    !greater(row, TransferWord.amount, filter, FilterWord.amountMax)
  );
}

function meetsSide(filter: Uint32Array, row: Uint32Array): boolean {
  const bits = filter[FilterWord.bits]! & (FilterBit.onlyDebits | FilterBit.onlyCredits);
  if (bits === 0) return true;
  const accountId = filter.subarray(FilterWord.accountId, FilterWord.accountId + 4);
  const side = bits === FilterBit.onlyDebits ? 'debit' : 'credit';
  return sideOfAccount(row, accountId) === side;
}

/** Whether the filter has conditions that may exclude rows within its time range. */
export function hasConditions(filter: Uint32Array): boolean {
  return hasBit(filter, CONDITIONS);
}

/**
 * Whether a row of an account's history is a transfer that matches the filter, except for the time
 * range, which the caller checks.
 */
export function isListed(filter: Uint32Array, row: Uint32Array): boolean {
  return (
    isTransfer(row) &&
    meetsShared(filter, row) &&
    meetsSide(filter, row) &&
    (!hasBit(filter, FilterBit.amounts) || meetsAmounts(filter, row))
  );
}

/** Returns why a packed filter from a peer is malformed, or null. */
export function filterProblem(words: Uint32Array): string | null {
  if (words.length < FILTER_WORDS) return 'no filter';
  const { from, to } = boundsOf(words);
  if (from > to || to > TIMESTAMP_MAX) return 'its times are out of bounds';
  const rest = endOfScope(words) - FILTER_WORDS;
  const isScope = rest > 0 && hasBit(words, FilterBit.scoped) && rest % SCOPE_RANGE_WORDS === 0;
  if (rest !== 0 && !isScope) return 'no filter';
  if (wantedReference(words)?.length === 0) return 'its reference is empty';
  const limit = words[FilterWord.limit]!;
  return limit >= 1 && limit <= READ_ROWS_MAX ? null : `its limit is ${limit}`;
}
