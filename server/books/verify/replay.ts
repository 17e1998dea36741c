import { writeClearingId } from '../../../ledger/clearing-id.ts';
import { hasFlag, isPending, isPost } from '../../../ledger/fields.ts';
import type { AccountHandle } from '../../../ledger/handle.ts';
import {
  RowKind,
  TRANSFER_ROW_WORDS,
  TransferFlag,
  TransferRowWord,
  TransferWord,
} from '../../../ledger/layout.ts';
import { clearsCredit, clearsDebit, hadReservation } from '../../../ledger/row-kind.ts';
import { toBigInt } from '../../../ledger/u128.ts';
import { rowKindOf } from '../../core/books/row.ts';
import { u64At } from '../../core/words.ts';
import { BalanceAt, PREFETCH_COUNT, type VerifiedAccounts } from './accounts.ts';
import { type RowChunk, rowName } from './chunk.ts';
import type { CrossingCheck } from './crossings.ts';
import { differ } from './difference.ts';
import type { HistoryCheck } from './history.ts';
import { idHex } from './words.ts';

const PREFETCH_WORDS = PREFETCH_COUNT * TRANSFER_ROW_WORDS;

/**
 * Replays transfer rows in timestamp order to recompute the balances. It checks each row's links to
 * its accounts' previous rows, and the balance history.
 */
export class BalanceReplay {
  readonly #accounts: VerifiedAccounts;
  readonly #history: HistoryCheck;
  readonly #crossings: CrossingCheck;
  readonly #clearingId = new Uint32Array(4);

  constructor(accounts: VerifiedAccounts, history: HistoryCheck, crossings: CrossingCheck) {
    this.#accounts = accounts;
    this.#history = history;
    this.#crossings = crossings;
  }

  play({ rows, resolves }: RowChunk): void {
    for (let at = 0; at < rows.length; at += TRANSFER_ROW_WORDS) {
      if (at % PREFETCH_WORDS === 0) this.#prefetch(rows, at);
      this.#crossings.check(rows, at);
      const debit = this.#debitOf(rows, at);
      const credit = this.#creditOf(rows, at);
      this.#post(rows, at, debit, credit, resolves.get(at) ?? null);
      this.#link(rows, at, debit, TransferRowWord.previousDebit, 'previousDebit');
      this.#link(rows, at, credit, TransferRowWord.previousCredit, 'previousCredit');
    }
  }

  /**
   * Subtracts these unarchived transfers from their accounts' total transfer counts. What remains
   * is the number of archived ones, from which the replay starts counting.
   */
  uncount({ rows }: RowChunk): void {
    for (let at = 0; at < rows.length; at += TRANSFER_ROW_WORDS) {
      this.#accounts.addToCount(this.#debitOf(rows, at), -1);
      this.#accounts.addToCount(this.#creditOf(rows, at), -1);
    }
  }

  #prefetch(rows: Uint32Array, at: number): void {
    const end = Math.min(rows.length, at + PREFETCH_WORDS);
    this.#accounts.prefetch(rows, at + TransferWord.debitAccountId, end, TRANSFER_ROW_WORDS);
    this.#accounts.prefetch(rows, at + TransferWord.creditAccountId, end, TRANSFER_ROW_WORDS);
  }

  /**
   * Returns the local account that the row debits: a clearing account if the debit account is in
   * another unit.
   */
  #debitOf(rows: Uint32Array, at: number): AccountHandle {
    if (clearsDebit(rows, at)) return this.#find(rows, at, 'debit', this.#clearing(rows, at), 0);
    return this.#find(rows, at, 'debit', rows, at + TransferWord.debitAccountId);
  }

  #creditOf(rows: Uint32Array, at: number): AccountHandle {
    if (clearsCredit(rows, at)) return this.#find(rows, at, 'credit', this.#clearing(rows, at), 0);
    return this.#find(rows, at, 'credit', rows, at + TransferWord.creditAccountId);
  }

  #clearing(rows: Uint32Array, at: number): Uint32Array {
    const ledger = rows[at + TransferWord.ledger]!;
    writeClearingId(rows[at + TransferRowWord.kind]!, ledger, this.#clearingId, 0);
    return this.#clearingId;
  }

  #find(
    rows: Uint32Array,
    at: number,
    side: string,
    words: Uint32Array,
    idAt: number,
  ): AccountHandle {
    const handle = this.#accounts.find(words, idAt);
    if (handle >= 0) return handle;
    const name = `${rowName(rows, at)} ${side}_account_id`;
    return differ('transfer_row', name, 'an account of the unit', idHex(words, idAt));
  }

  #post(
    rows: Uint32Array,
    at: number,
    debit: AccountHandle,
    credit: AccountHandle,
    resolved: Uint32Array | null,
  ): void {
    const amount = at + TransferWord.amount;
    const move = (pending: boolean, sign: 1 | -1, words = rows, from = amount): void => {
      const column = pending ? BalanceAt.debitsPending : BalanceAt.debitsPosted;
      const other = column + BalanceAt.creditsPending;
      this.#move(rows, at, debit, column, sign, words, from);
      this.#move(rows, at, credit, other, sign, words, from);
    };
    const close = (record: Uint32Array, from: number, closed: boolean): void => {
      // A clearing account is never closed.
      const debitHere = clearsDebit(rows, at) ? null : debit;
      this.#close(record, from, debitHere, clearsCredit(rows, at) ? null : credit, closed);
    };
    switch (rowKindOf(rows, at)) {
      case RowKind.both:
      case RowKind.debitSide:
      case RowKind.creditSide:
        if (resolved !== null) {
          move(true, -1, resolved, TransferWord.amount);
          if (isPost(rows, at)) move(false, 1);
          else close(resolved, 0, false);
          break;
        }
        if (hadReservation(rows, at)) move(true, -1);
        move(isPending(rows, at), 1);
        close(rows, at, true);
        break;
      case RowKind.reservation:
        move(true, 1);
        close(rows, at, true);
        break;
      case RowKind.release:
      case RowKind.expiry:
      case RowKind.debitSideExpiry:
      case RowKind.creditSideExpiry:
        move(true, -1);
        close(rows, at, false);
        break;
      default:
        differ('transfer_row', `${rowName(rows, at)} leg`, 'a known leg', rowKindOf(rows, at));
    }
  }

  #move(
    rows: Uint32Array,
    at: number,
    handle: AccountHandle,
    column: number,
    sign: 1 | -1,
    words: Uint32Array,
    from: number,
  ): void {
    if (this.#accounts.post(handle, column, sign, words, from)) return;
    const balance = sign < 0 ? 'at least this much' : 'a balance that does not overflow';
    const name = `${rowName(rows, at)} amount`;
    const expected = `${balance} in word ${column} of ${this.#accounts.name(handle)}`;
    differ('transfer_row', name, expected, toBigInt(words, from));
  }

  /**
   * Marks as closed, or reopened, the accounts that the pending transfer at `record[at]` closes by
   * its flags. A null account is skipped.
   */
  #close(
    record: Uint32Array,
    at: number,
    debit: AccountHandle | null,
    credit: AccountHandle | null,
    closed: boolean,
  ): void {
    const closesDebit = hasFlag(record, at, TransferFlag.closingDebit);
    const closesCredit = hasFlag(record, at, TransferFlag.closingCredit);
    if (closesDebit && debit !== null) this.#accounts.setClosed(debit, closed);
    if (closesCredit && credit !== null) this.#accounts.setClosed(credit, closed);
  }

  #link(rows: Uint32Array, at: number, handle: AccountHandle, word: number, name: string): void {
    const previousLo = rows[at + word]!;
    const previousHi = rows[at + word + 1]!;
    if (!this.#accounts.latestIs(handle, previousLo, previousHi)) {
      const expected = this.#accounts.latest(handle);
      differ('transfer_row', `${rowName(rows, at)} ${name}`, expected, u64At(rows, at + word));
    }
    const lo = rows[at + TransferRowWord.rowTimestamp]!;
    const hi = rows[at + TransferRowWord.rowTimestamp + 1]!;
    if (this.#accounts.advance(handle, lo, hi)) this.#history.expect(handle, lo, hi);
  }
}
