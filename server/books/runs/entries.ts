import {
  BALANCES_WORDS,
  HISTORY_ROW_WORDS,
  HistoryRowWord,
  RowKind,
  TRANSFER_ROW_WORDS,
  TransferRowWord,
  TransferWord,
} from '../../../ledger/layout.ts';
import { isZero } from '../../../ledger/u128.ts';
import { hasOwnId, rowKindOf } from '../../core/books/row.ts';

/**
 * Name and entry layout of one LSM index, with sizes in 32-bit words. An entry is an indexed value,
 * a transfer's booking time, and an optional payload. Value and time form the key, each with its
 * most significant word first, so that keys compare word by word.
 */
export interface LsmIndex {
  readonly name: string;
  readonly valueWords: number;
  readonly keyWords: number;
  readonly entryWords: number;
  /**
   * Number of leading words that must be unique among the entries: the whole key, or only the value
   * in the index of ids.
   */
  readonly uniqueWords: number;
}

export type RunKey = ArrayLike<number>;

function indexOf(name: string, valueWords: number, moreWords = 0): LsmIndex {
  const keyWords = valueWords + 2;
  return { name, valueWords, keyWords, entryWords: keyWords + moreWords, uniqueWords: keyWords };
}

export const IDS: LsmIndex = { ...indexOf('transfer_id', 4), uniqueWords: 4 };
/**
 * The LSM index of past balances. The key is an account's index within the unit and a transfer's
 * booking time, and the payload is the account's balances after that transfer.
 */
export const HISTORY: LsmIndex = indexOf('history', 1, BALANCES_WORDS);
export const USER_DATA = {
  128: indexOf('user_data_128', 4),
  64: indexOf('user_data_64', 2),
  32: indexOf('user_data_32', 1),
} as const;
export const INDEXES: readonly LsmIndex[] = [IDS, HISTORY, ...Object.values(USER_DATA)];

/**
 * The 3 indexed user data fields of a transfer, each with its size and its word offset in the
 * transfer's record.
 */
export const USER_DATA_FIELDS = [
  { bits: 128, word: TransferWord.userData128 },
  { bits: 64, word: TransferWord.userData64 },
  { bits: 32, word: TransferWord.userData32 },
] as const;

export function compare(a: RunKey, aAt: number, b: RunKey, bAt: number, words: number): number {
  for (let word = 0; word < words; word++) {
    const x = a[aAt + word]!;
    const y = b[bAt + word]!;
    if (x !== y) return x < y ? -1 : 1;
  }
  return 0;
}

/**
 * Returns the smallest LSM index key greater than `key`. A key is an indexed value followed by a
 * timestamp below 2^63, so incrementing the timestamp can't overflow into the value.
 */
export function keyAfter(key: RunKey): Uint32Array {
  const next = Uint32Array.from(key);
  next[next.length - 1]! += 1;
  if (next[next.length - 1] === 0) next[next.length - 2]! += 1;
  return next;
}

export function timestampOf(index: LsmIndex, entries: Uint32Array, at: number): bigint {
  const high = at + index.valueWords;
  return (BigInt(entries[high]!) << 32n) | BigInt(entries[high + 1]!);
}

/**
 * Writes to `keys[to]` the LSM index key of the transfer at `rows[at]`: the indexed field, which is
 * at offset `word`, then the transfer's booking time.
 */
export function putKey(
  { valueWords }: LsmIndex,
  rows: Uint32Array,
  at: number,
  word: number,
  keys: Uint32Array,
  to: number,
): void {
  for (let i = 0; i < valueWords; i++) keys[to + i] = rows[at + word + valueWords - 1 - i]!;
  keys[to + valueWords] = rows[at + TransferRowWord.rowTimestamp + 1]!;
  keys[to + valueWords + 1] = rows[at + TransferRowWord.rowTimestamp]!;
}

/**
 * Collects the entries for one index from transfer rows. It reuses its buffer, because fresh memory
 * pages are costly.
 */
class Entries {
  readonly index: LsmIndex;
  readonly #word: number;
  #words = new Uint32Array(0);
  #end = 0;

  constructor(index: LsmIndex, word: number) {
    this.index = index;
    this.#word = word;
  }

  add(rows: Uint32Array, at: number): void {
    if (this.#end === this.#words.length) {
      const longer = new Uint32Array(2 * this.#end + this.index.entryWords);
      longer.set(this.#words);
      this.#words = longer;
    }
    putKey(this.index, rows, at, this.#word, this.#words, this.#end);
    this.#end += this.index.entryWords;
  }

  take(): [LsmIndex, Uint32Array] {
    const entries = this.#words.subarray(0, this.#end);
    this.#end = 0;
    return [this.index, entries];
  }
}

const { userData128, userData64, userData32 } = TransferWord;
const ids = new Entries(IDS, TransferWord.id);
const wide = new Entries(USER_DATA[128], userData128);
const middle = new Entries(USER_DATA[64], userData64);
const narrow = new Entries(USER_DATA[32], userData32);

/**
 * Returns the entries that transfer rows add to the indexes of ids and user data, valid until the
 * next call. User data is not indexed where it is 0, nor on the credit side of a cross-unit
 * transfer, which queries find in the debit account's unit.
 */
export function transferEntries(rows: Uint32Array): [LsmIndex, Uint32Array][] {
  for (let at = 0; at < rows.length; at += TRANSFER_ROW_WORDS) {
    if (!hasOwnId(rows, at)) continue;
    ids.add(rows, at);
    if (rowKindOf(rows, at) === RowKind.creditSide) continue;
    if (!isZero(rows, at + userData128)) wide.add(rows, at);
    if ((rows[at + userData64]! | rows[at + userData64 + 1]!) !== 0) middle.add(rows, at);
    if (rows[at + userData32] !== 0) narrow.add(rows, at);
  }
  return [ids, wide, middle, narrow].map((entries) => entries.take());
}

/**
 * Maps between the 2 layouts of a record of an account's past balances: for each 32-bit word of the
 * LSM index entry, its offset in the row that the state machine produces.
 */
const HISTORY_WORDS = Uint8Array.of(
  HistoryRowWord.handle,
  HistoryRowWord.rowTimestamp + 1,
  HistoryRowWord.rowTimestamp,
  ...Array.from({ length: BALANCES_WORDS }, (_, word) => HistoryRowWord.balances + word),
);

export function historyEntries(rows: Uint32Array): Uint32Array {
  const entries = new Uint32Array((rows.length / HISTORY_ROW_WORDS) * HISTORY.entryWords);
  for (let at = 0, to = 0; at < rows.length; at += HISTORY_ROW_WORDS) {
    for (let i = 0; i < HISTORY_WORDS.length; i++) entries[to++] = rows[at + HISTORY_WORDS[i]!]!;
  }
  return entries;
}

export function historyRows(entries: RunKey): Uint32Array {
  const rows = new Uint32Array((entries.length / HISTORY.entryWords) * HISTORY_ROW_WORDS);
  for (let at = 0, from = 0; at < rows.length; at += HISTORY_ROW_WORDS) {
    for (let i = 0; i < HISTORY_WORDS.length; i++) rows[at + HISTORY_WORDS[i]!] = entries[from++]!;
  }
  return rows;
}

/**
 * Converts the id index entry at `at`, in place, between key order (most significant word first)
 * and the little-endian words of id and timestamp. It is its own inverse.
 */
export function swapOrder(entries: Uint32Array, at: number): void {
  entries.subarray(at, at + IDS.valueWords).reverse();
  entries.subarray(at + IDS.valueWords, at + IDS.keyWords).reverse();
}
