import { SealedAccountWord } from '../../../ledger/audit-layout.ts';
import { flagsOf, hasFlag } from '../../../ledger/fields.ts';
import type { AccountHandle } from '../../../ledger/handle.ts';
import {
  AccountFlag,
  AccountRowWord,
  AccountWord,
  BALANCES_WORDS,
  HISTORY_EVERY,
} from '../../../ledger/layout.ts';
import { equal, toBigInt } from '../../../ledger/u128.ts';
import { u64At } from '../../core/words.ts';
import { u64Of } from '../file/columns.ts';
import { differ } from './difference.ts';
import { firstUnequal, idHex } from './words.ts';

/**
 * Size in words of the state that verification computes for each account from its transfer rows.
 */
const STATE_WORDS = 25;
const Word = {
  id: 0,
  /**
   * Offset of the account's 4 balances (pending and posted debits, then credits), each 4 words
   * long.
   */
  balances: 4,
  latest: 20,
  count: 22,
  flags: 23,
  closing: 24,
} as const;

/** Maximum number of accounts that are prefetched together. */
export const PREFETCH_COUNT = 64;
/** Intermediate results of prefetching. Without them the compiler would remove the reads. */
const fetched = new Int32Array(PREFETCH_COUNT);

const TABLE = 'account_row';
const Closing = { unknown: 0, closed: 1, open: 2 } as const;
const NAMES = ['debits_pending', 'debits_posted', 'credits_pending', 'credits_posted'] as const;

/** Word offset of each 128-bit balance within an account's 4 balances. */
export const BalanceAt = {
  debitsPending: 0,
  debitsPosted: 4,
  creditsPending: 8,
  creditsPosted: 12,
} as const;

/**
 * The states of all of a unit's accounts, as verification recomputes them from the transfer rows.
 * Typed arrays keep them at about 112 bytes each.
 */
export class VerifiedAccounts {
  readonly #states: Uint32Array;
  /**
   * Open-addressing hash table from account id to handle (index), at most half full. A cell holds
   * the handle + 1, or 0 if it is free.
   */
  readonly #cells: Uint32Array;
  #count = 0;
  /**
   * What archiving has removed: the first `accounts` accounts may have had transfers, booked up to
   * the time `row`, that are deleted.
   */
  #base = { accounts: 0, row: 0n };

  constructor(countMax: number) {
    this.#states = new Uint32Array(countMax * STATE_WORDS);
    this.#cells = new Uint32Array(2 ** Math.ceil(Math.log2(countMax * 2 + 2)));
  }

  get count(): number {
    return this.#count;
  }

  /** Adds the account in the row at `at`, with balances of 0. Throws if its id is a duplicate. */
  add(rows: Uint32Array, at: number): void {
    const handle = this.#count;
    const state = handle * STATE_WORDS;
    const cell = this.#cellOf(rows, at);
    if (this.#cells[cell] !== 0) {
      differ(TABLE, `row ${handle + 1} id`, 'an id of its own', idHex(rows, at));
    }
    this.#cells[cell] = handle + 1;
    this.#states.set(rows.subarray(at, at + 4), state + Word.id);
    this.#states[state + Word.flags] = flagsOf(rows, at);
    this.#count += 1;
  }

  /**
   * Sets an account's starting balances to those after its archived transfers, from the record at
   * `states[at]`. `row` is the booking time of the unit's last archived transfer. Call it in order
   * of account index (handle).
   */
  startFrom(handle: AccountHandle, states: Uint32Array, at: number, row: bigint): void {
    const from = at + SealedAccountWord.balances;
    this.balances(handle).set(states.subarray(from, from + BALANCES_WORDS));
    this.#base = { accounts: handle + 1, row };
  }

  /**
   * Adjusts the starting transfer count of an account that may have archived transfers, and ignores
   * newer accounts. That count is not stored, so it is derived as the final count minus the
   * unarchived transfers.
   */
  addToCount(handle: AccountHandle, count: number): void {
    if (handle < this.#base.accounts) this.#states[handle * STATE_WORDS + Word.count]! += count;
  }

  /** Returns the handle (index) of the account whose id is at `words[at]`, or -1. */
  find(words: Uint32Array, at: number): AccountHandle {
    return (this.#cells[this.#cellOf(words, at)]! - 1) as AccountHandle;
  }

  /**
   * Prefetches into the CPU cache the accounts whose ids are at `words[from]`, and then every `stride`
   * words before `end`. The reads of each loop are independent, so their cache misses overlap.
   */
  prefetch(words: Uint32Array, from: number, end: number, stride: number): void {
    const [cells, states] = [this.#cells, this.#states];
    let count = 0;
    for (let at = from; at < end; at += stride)
      fetched[count++] = hash(words, at) & (cells.length - 1);
    for (let i = 0; i < count; i += 1) fetched[i] = cells[fetched[i]!]!;
    for (let i = 0; i < count; i += 1) {
      const state = Math.max(0, fetched[i]! - 1) * STATE_WORDS;
      fetched[i] = states[state]! ^ states[state + Word.flags]!;
    }
  }

  name(handle: AccountHandle): string {
    return `row ${handle + 1} (account ${idHex(this.#states, handle * STATE_WORDS)})`;
  }

  /**
   * Adds the 128-bit amount at `words[at]` to a balance, or subtracts it if `sign` is -1. Returns
   * false on overflow or underflow.
   */
  post(
    handle: AccountHandle,
    column: number,
    sign: 1 | -1,
    words: Uint32Array,
    at: number,
  ): boolean {
    const from = handle * STATE_WORDS + Word.balances + column;
    const lowest = this.#states[from]! + sign * words[at]!;
    const isSmall = (words[at + 1]! | words[at + 2]! | words[at + 3]!) === 0;
    if (isSmall && lowest >= 0 && lowest < 2 ** 32) {
      this.#states[from] = lowest;
      return true;
    }
    let carry = 0;
    for (let word = 0; word < 4; word++) {
      const sum = this.#states[from + word]! + sign * words[at + word]! + carry;
      carry = Math.floor(sum / 2 ** 32);
      this.#states[from + word] = sum - carry * 2 ** 32;
    }
    return carry === 0;
  }

  setClosed(handle: AccountHandle, closed: boolean): void {
    const state = closed ? Closing.closed : Closing.open;
    this.#states[handle * STATE_WORDS + Word.closing] = state;
  }

  latest(handle: AccountHandle): bigint {
    return u64At(this.#states, handle * STATE_WORDS + Word.latest);
  }

  latestIs(handle: AccountHandle, timestampLo: number, timestampHi: number): boolean {
    const at = handle * STATE_WORDS + Word.latest;
    if (this.#states[at] === timestampLo && this.#states[at + 1] === timestampHi) return true;
    const isUnknown = handle < this.#base.accounts && this.latest(handle) === 0n;
    return isUnknown && u64Of(timestampLo, timestampHi) <= this.#base.row;
  }

  /**
   * Records the account's next transfer, by its booking time. Returns true if the sparse index of
   * past balances must have an entry for that transfer.
   */
  advance(handle: AccountHandle, timestampLo: number, timestampHi: number): boolean {
    const state = handle * STATE_WORDS;
    this.#states[state + Word.latest] = timestampLo;
    this.#states[state + Word.latest + 1] = timestampHi;
    this.#states[state + Word.count]! += 1;
    const everyRow = (this.#states[state + Word.flags]! & AccountFlag.history) !== 0;
    return everyRow || this.#states[state + Word.count]! % HISTORY_EVERY === 0;
  }

  /** Returns a live view of the account's 4 computed balances. */
  balances(handle: AccountHandle): Uint32Array {
    const from = handle * STATE_WORDS + Word.balances;
    return this.#states.subarray(from, from + BALANCES_WORDS);
  }

  /**
   * Throws unless the stored account at `rows[at]` matches what the replay of its transfers
   * computed: balances, time of the latest transfer, number of transfers and `closed` flag.
   */
  compare(handle: AccountHandle, rows: Uint32Array, at: number): void {
    const { debitsPending } = AccountWord;
    const state = handle * STATE_WORDS;
    const balances = state + Word.balances;
    if (firstUnequal(this.#states, balances, rows, at + debitsPending, BALANCES_WORDS) >= 0) {
      const name = this.name(handle);
      mustEqualBalances(TABLE, name, this.balances(handle), rows, at + debitsPending);
    }
    const latest = at + AccountRowWord.latestTransfer;
    if (!this.latestIs(handle, rows[latest]!, rows[latest + 1]!)) {
      const name = `${this.name(handle)} latestTransfer`;
      differ(TABLE, name, this.latest(handle), u64At(rows, latest));
    }
    const count = rows[at + AccountRowWord.transferCount]!;
    if (count !== this.#states[state + Word.count]) {
      differ(TABLE, `${this.name(handle)} transferCount`, this.#states[state + Word.count]!, count);
    }
    const closing = this.#states[state + Word.closing]!;
    if (closing === Closing.unknown) return;
    const found = hasFlag(rows, at, AccountFlag.closed) ? Closing.closed : Closing.open;
    if (found === closing) return;
    const text = (is: number): string => (is === Closing.open ? 'open' : 'closed');
    differ(TABLE, `${this.name(handle)} flags`, text(closing), text(found));
  }

  /**
   * Returns the hash table cell that holds the id at `words[at]`, or the free cell where it belongs
   * (linear probing).
   */
  #cellOf(words: Uint32Array, at: number): number {
    const mask = this.#cells.length - 1;
    for (let cell = hash(words, at) & mask; ; cell = (cell + 1) & mask) {
      const handle = this.#cells[cell]! - 1;
      if (handle < 0 || equal(this.#states, handle * STATE_WORDS, words, at)) return cell;
    }
  }
}

export function mustEqualBalances(
  table: string,
  row: string,
  expected: Uint32Array,
  found: Uint32Array,
  foundAt: number,
): void {
  const word = firstUnequal(expected, 0, found, foundAt, BALANCES_WORDS);
  if (word < 0) return;
  const column = word - (word % 4);
  const is = toBigInt(found, foundAt + column);
  differ(table, `${row} ${NAMES[column / 4]}`, toBigInt(expected, column), is);
}

function hash(words: Uint32Array, at: number): number {
  let value = 0;
  for (let word = 0; word < 4; word++) {
    value = Math.imul(value ^ words[at + word]!, 0x9e37_79b1);
    value ^= value >>> 15;
  }
  return value;
}
