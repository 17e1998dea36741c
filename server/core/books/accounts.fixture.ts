import { BALANCE_ROW_WORDS, BalanceRowWord, withClosedBit } from '../../../ledger/balance-row.ts';
import { addFlags, clearFlags, hasFlag } from '../../../ledger/fields.ts';
import {
  ACCOUNT_ROW_WORDS,
  AccountFlag,
  AccountRowWord,
  AccountWord,
  HISTORY_EVERY,
  HISTORY_ROW_WORDS,
  HistoryRowWord,
  TransferRowWord,
} from '../../../ledger/layout.ts';
import { equal } from '../../../ledger/u128.ts';
import type { WriteBatch } from '../../../ledger/write-batch.ts';
import { concat, putU64, u64At } from '../words.ts';

/** The change that a row makes to the two balance columns of one of its accounts. */
export interface Effect {
  readonly pending: number;
  readonly posted: number;
}

/**
 * Accounts of one unit with their balances, their links from row to row, and their sparse history.
 */
export class MadeAccounts {
  /** An account's handle is its place in this list. */
  readonly #rows: Uint32Array[] = [];
  readonly #changed = new Set<number>();
  #firstNew = 0;
  #history: number[] = [];

  get count(): number {
    return this.#rows.length;
  }

  /** The row must not be changed. */
  row(handle: number): Uint32Array {
    return this.#rows[handle]!;
  }

  idOf(handle: number): Uint32Array {
    return this.#rows[handle]!.slice(0, 4);
  }

  /** The result is -1 if there is no such account. */
  handleOf(id: Uint32Array): number {
    return this.#rows.findIndex((row) => equal(row, 0, id, 0));
  }

  add(id: Uint32Array, ledger: number, flags: number, timestamp: bigint): void {
    const row = new Uint32Array(ACCOUNT_ROW_WORDS);
    row.set(id);
    row[AccountWord.ledger] = ledger;
    row[AccountWord.codeAndFlags] = 10 | (flags << 16);
    putU64(row, AccountWord.timestamp, timestamp);
    row[AccountRowWord.handle] = this.#rows.length;
    this.#changed.add(this.#rows.length);
    this.#rows.push(row);
  }

  setClosed(handle: number, closed: boolean): void {
    if (closed) addFlags(this.#rows[handle]!, 0, AccountFlag.closed);
    else clearFlags(this.#rows[handle]!, 0, AccountFlag.closed);
  }

  isClosed(handle: number): boolean {
    return hasFlag(this.#rows[handle]!, 0, AccountFlag.closed);
  }

  /** Books a row, which must already have its transfer, row kind and row timestamp. */
  book(row: Uint32Array, debit: number, credit: number, effect: Effect): void {
    this.#bookSide(row, TransferRowWord.previousDebit, debit, AccountWord.debitsPending, effect);
    this.#bookSide(row, TransferRowWord.previousCredit, credit, AccountWord.creditsPending, effect);
  }

  rowsOf(handles: Iterable<number>): Uint32Array {
    const ascending = [...handles].sort((a, b) => a - b);
    return concat(ascending.map((handle) => this.#rows[handle]!));
  }

  takeChanged(): Pick<WriteBatch, 'accounts' | 'balances'> {
    const changed = [...this.#changed];
    const older = changed.filter((handle) => handle < this.#firstNew);
    const accounts = this.rowsOf(changed.filter((handle) => handle >= this.#firstNew));
    const balances = new Uint32Array(older.length * BALANCE_ROW_WORDS);
    for (const [i, handle] of older.entries()) {
      const [row, to] = [this.#rows[handle]!, i * BALANCE_ROW_WORDS];
      const latest = AccountRowWord.latestTransfer;
      const latestHi = withClosedBit(row[latest + 1]!, row[AccountWord.codeAndFlags]!);
      balances.set([handle, row[AccountRowWord.transferCount]!, row[latest]!, latestHi], to);
      balances.set(row.subarray(AccountWord.debitsPending, 20), to + BalanceRowWord.balances);
    }
    this.#changed.clear();
    this.#firstNew = this.count;
    return { accounts, balances };
  }

  takeHistory(): Uint32Array {
    const rows = Uint32Array.from(this.#history);
    this.#history = [];
    return rows;
  }

  #bookSide(
    row: Uint32Array,
    link: number,
    handle: number,
    pendingWord: number,
    { pending, posted }: Effect,
  ): void {
    const account = this.#rows[handle]!;
    const timestamp = u64At(row, TransferRowWord.rowTimestamp);
    row.set(
      account.subarray(AccountRowWord.latestTransfer, AccountRowWord.latestTransfer + 2),
      link,
    );
    putU64(account, AccountRowWord.latestTransfer, timestamp);
    account[AccountRowWord.transferCount]! += 1;
    addTo(account, pendingWord, pending);
    addTo(account, pendingWord + 4, posted);
    this.#changed.add(handle);
    const due = account[AccountRowWord.transferCount]! % HISTORY_EVERY === 0;
    if (!due && !hasFlag(account, 0, AccountFlag.history)) return;
    const entry = new Uint32Array(HISTORY_ROW_WORDS);
    entry[HistoryRowWord.handle] = handle;
    putU64(entry, HistoryRowWord.rowTimestamp, timestamp);
    entry.set(account.subarray(AccountWord.debitsPending, 20), HistoryRowWord.balances);
    for (const value of entry) this.#history.push(value);
  }
}

/** Balances in these tests stay below 2^53. */
function addTo(account: Uint32Array, word: number, delta: number): void {
  const value = account[word + 1]! * 2 ** 32 + account[word]! + delta;
  if (!(value >= 0 && value < 2 ** 53)) throw new RangeError(`a balance of ${value}`);
  account[word] = value;
  account[word + 1] = Math.floor(value / 2 ** 32);
}
