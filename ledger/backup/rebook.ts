import { Effect, effectOf } from '../audit/effect.ts';
import { AuditRecordWord } from '../audit-layout.ts';
import { writeClearingId } from '../clearing-id.ts';
import { flagsOf } from '../fields.ts';
import type { AccountHandle } from '../handle.ts';
import { invariant } from '../invariant.ts';
import {
  PendingState,
  RowKind,
  TRANSFER_ROW_WORDS,
  TransferFlag,
  TransferWord,
} from '../layout.ts';
import { HotWord } from '../state/account-store.ts';
import type { LedgerState } from '../state/state.ts';
import {
  addToBalance,
  bookWithoutId,
  recordPending,
  recordResolved,
  setClosed,
  takeFromBalance,
} from '../transfers/posting.ts';
import { idKey } from '../u128.ts';

const F = TransferFlag;
const BODY = AuditRecordWord.body;

/**
 * The 2 accounts of this unit between which a record moves money. One may be a clearing account.
 */
interface Sides {
  readonly debit: AccountHandle;
  readonly credit: AccountHandle;
  /** Bit flags of `Effect`: how the record changes the pending and posted balances. */
  readonly effect: number;
}

/**
 * Replays the transfers in an audit log on a ledger state, to restore a backup. It uses the same
 * primitives that booked them, but checks no rules, because the log contains only accepted
 * transfers.
 */
export class Rebooking {
  readonly #state: LedgerState;
  /** Rows of the pending transfers that are not yet posted, voided or expired, by id. */
  readonly #pending = new Map<string, Uint32Array>();

  /** `pending` has the rows of the transfers that are pending in `state`. */
  constructor(state: LedgerState, pending: Iterable<Uint32Array>) {
    this.#state = state;
    for (const row of pending) this.#pending.set(idKey(row, TransferWord.id), row);
  }

  book(records: Uint32Array, at: number): void {
    const state = this.#state;
    const body = at + BODY;
    const kindWord = records[at + AuditRecordWord.rowKind]!;
    const rowKind = kindWord & 0xff;
    const flags = flagsOf(records, body);
    const sides = this.#sidesOf(records, at);
    const ending = endingOf(rowKind, flags);
    const idWord = ending === PendingState.expired ? TransferWord.id : TransferWord.pendingId;
    const pending = ending === null ? null : this.#takePending(records, body + idWord);

    // A post releases the whole pending amount before its row is booked, however much of it is
    // posted.
    if (pending !== null) this.#move(takeFromBalance, sides, false, pending, 0);
    else if (sides.effect & Effect.takesPending)
      this.#move(takeFromBalance, sides, false, records, body);
    if (sides.effect & Effect.addsPending) this.#move(addToBalance, sides, false, records, body);
    if (sides.effect & Effect.addsPosted) this.#move(addToBalance, sides, true, records, body);
    if (pending === null) this.#close(sides, flags, rowKind !== RowKind.release);
    else if (ending !== PendingState.posted) this.#close(sides, flagsOf(pending), false);

    state.time.set(records[at + AuditRecordWord.time]!, records[at + AuditRecordWord.time + 1]!);
    state.outcome.takeTimestamp(records, body + TransferWord.timestamp);
    const { debit, credit } = sides;
    const serial = bookWithoutId(
      state,
      records,
      body,
      debit,
      credit,
      kindWord & 0xffff,
      kindWord >>> 16,
    );
    if (pending !== null) {
      this.#setDeadline(pending);
      recordResolved(state, pending, 0, ending!);
    } else if (rowKind <= RowKind.creditSide && (flags & F.pending) !== 0)
      this.#keepPending(serial, rowKind);
  }

  #sidesOf(records: Uint32Array, at: number): Sides {
    const { accounts, clearingRecord } = this.#state;
    const effect = effectOf(records, at);
    if (effect & (Effect.clearsDebit | Effect.clearsCredit)) {
      const ledger = records[at + BODY + TransferWord.ledger]!;
      writeClearingId(records[at + AuditRecordWord.rowKind]!, ledger, clearingRecord, 0);
    }
    const find = (clears: number, word: number) =>
      effect & clears ? accounts.find(clearingRecord, 0) : accounts.find(records, at + BODY + word);
    const debit = find(Effect.clearsDebit, TransferWord.debitAccountId);
    const credit = find(Effect.clearsCredit, TransferWord.creditAccountId);
    invariant(debit >= 0 && credit >= 0, 'a record posts to an unknown account');
    return { debit, credit, effect };
  }

  #move(
    change: typeof addToBalance,
    { debit, credit }: Sides,
    isPosted: boolean,
    transfer: Uint32Array,
    at: number,
  ): void {
    const state = this.#state;
    const amount = at + TransferWord.amount;
    change(state, debit, isPosted ? HotWord.debitsPosted : HotWord.debitsPending, transfer, amount);
    change(
      state,
      credit,
      isPosted ? HotWord.creditsPosted : HotWord.creditsPending,
      transfer,
      amount,
    );
  }

  /**
   * Closes or reopens the accounts that the transfer's closing flags name. A clearing account is
   * never closed.
   */
  #close({ debit, credit, effect }: Sides, flags: number, isClosed: boolean): void {
    if (flags & F.closingDebit && !(effect & Effect.clearsDebit))
      setClosed(this.#state, debit, isClosed);
    if (flags & F.closingCredit && !(effect & Effect.clearsCredit))
      setClosed(this.#state, credit, isClosed);
  }

  #keepPending(serial: number, rowKind: number): void {
    const { rows } = this.#state.ids;
    const at = rows.offsetOf(serial);
    const row = rows.wordsOf(serial).slice(at, at + TRANSFER_ROW_WORDS);
    this.#pending.set(idKey(row, TransferWord.id), row);
    this.#setDeadline(row);
    // A cross-unit pending transfer times out only in its debit account's unit.
    recordPending(this.#state, row[TransferWord.timeout] !== 0 && rowKind !== RowKind.creditSide);
  }

  #takePending(words: Uint32Array, id: number): Uint32Array {
    const key = idKey(words, id);
    const row = this.#pending.get(key);
    invariant(row !== undefined, 'a record resolves a transfer that is not pending');
    this.#pending.delete(key);
    return row;
  }

  #setDeadline(pending: Uint32Array): void {
    const { timestamp, timeout } = TransferWord;
    this.#state.deadline.set(pending[timestamp]!, pending[timestamp + 1]!, pending[timeout]!);
  }
}

/**
 * Returns the state in which a booked transfer leaves the pending transfer that it refers to
 * (posted, voided or expired), or null if it ends none.
 */
function endingOf(rowKind: number, flags: number): PendingState | null {
  if (rowKind >= RowKind.expiry) return PendingState.expired;
  if (flags & F.postPendingTransfer) return PendingState.posted;
  return flags & F.voidPendingTransfer ? PendingState.voided : null;
}
