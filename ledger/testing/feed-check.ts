import {
  AccountFlag,
  BALANCES_WORDS,
  FAILED_ID_ROW_WORDS,
  FailedIdRowWord,
  HISTORY_EVERY,
  HISTORY_ROW_WORDS,
  HistoryRowWord,
  PENDING_ROW_WORDS,
  PendingRowWord,
  PendingState,
  REQUESTED_ROW_WORDS,
  RequestedRowWord,
  RowKind,
  TRANSFER_ROW_WORDS,
  TransferRowWord,
} from '../layout.ts';
import type { ModelLedger } from '../model/ledger.ts';
import type { ModelBooking } from '../model/state.ts';
import { balancesOf } from './commands.ts';
import { packTransfers, putWords } from './records.ts';

/** The packed rows that the books must receive for a run of events. */
export interface ExpectedRows {
  readonly transfers: Uint32Array;
  readonly pendings: Uint32Array;
  readonly requested: Uint32Array;
  readonly failedIds: Uint32Array;
  /** The expected history rows. The 2 rows of one transfer may be in either order. */
  readonly history: readonly Uint32Array[];
}

/**
 * Follows the reference model's bookings, and computes the rows that a state machine must produce
 * for each.
 */
export class FeedCheck {
  readonly #ledger: ModelLedger;
  /** Row timestamp of each account's newest row, by account id. */
  readonly #latest = new Map<bigint, bigint>();
  readonly #handles = new Map<bigint, number>();
  #next = 0;
  #failedCount = 0;
  /** Number of rows seen so far, by account id. */
  readonly #counts = new Map<bigint, number>();

  constructor(ledger: ModelLedger) {
    this.#ledger = ledger;
  }

  /** Number of bookings processed so far. */
  get done(): number {
    return this.#next;
  }

  /** Returns the expected rows for the bookings since the last call. */
  takeExpected(): ExpectedRows {
    const events = this.#ledger.bookings.slice(this.#next);
    this.#next = this.#ledger.bookings.length;
    const resolving = events.filter(({ pending }) => pending !== null);
    const unlike = events.filter(({ requested, record }) => requested !== record.amount);
    return {
      transfers: joined(events, TRANSFER_ROW_WORDS, (event) => this.#row(event)),
      pendings: joined(resolving, PENDING_ROW_WORDS, (event) => this.#pendingRow(event)),
      requested: joined(unlike, REQUESTED_ROW_WORDS, requestedRow),
      failedIds: this.#failedIdRows(),
      history: events.flatMap((event) => this.#historyRows(event)),
    };
  }

  #row(event: ModelBooking): Uint32Array {
    const row = new Uint32Array(TRANSFER_ROW_WORDS);
    row.set(packTransfers([event.record]));
    row[TransferRowWord.kind] = event.kind === 'expiry' ? RowKind.expiry : RowKind.both;
    putWords(row, TransferRowWord.rowTimestamp, 2, event.timestamp);
    putWords(row, TransferRowWord.previousDebit, 2, this.#link(event.debit.id, event.timestamp));
    putWords(row, TransferRowWord.previousCredit, 2, this.#link(event.credit.id, event.timestamp));
    return row;
  }

  #link(account: bigint, timestamp: bigint): bigint {
    const before = this.#latest.get(account) ?? 0n;
    this.#latest.set(account, timestamp);
    return before;
  }

  #failedIdRows(): Uint32Array {
    const failedIds = [...this.#ledger.failedIds].slice(this.#failedCount);
    this.#failedCount += failedIds.length;
    const words = new Uint32Array(failedIds.length * FAILED_ID_ROW_WORDS);
    failedIds.forEach(([id, at], i) => {
      putWords(words, i * FAILED_ID_ROW_WORDS + FailedIdRowWord.id, 4, id);
      putWords(words, i * FAILED_ID_ROW_WORDS + FailedIdRowWord.timestamp, 2, at);
    });
    return words;
  }

  #pendingRow({ pending, timestamp }: ModelBooking): Uint32Array {
    const { id, state } = pending!;
    const { record, deadline } = this.#ledger.pendings.get(id)!;
    const row = new Uint32Array(PENDING_ROW_WORDS);
    putWords(row, PendingRowWord.timestamp, 2, record.timestamp);
    row[PendingRowWord.state] = PendingState[state];
    putWords(row, PendingRowWord.deadline, 2, deadline ?? 0n);
    putWords(row, PendingRowWord.resolved, 2, state === 'pending' ? 0n : timestamp);
    return row;
  }

  #historyRows(event: ModelBooking): Uint32Array[] {
    return [event.debit, event.credit].flatMap((after) => {
      const { id: account, flags } = after;
      const count = (this.#counts.get(account) ?? 0) + 1;
      this.#counts.set(account, count);
      if (count % HISTORY_EVERY !== 0 && (flags & AccountFlag.history) === 0) return [];
      const row = new Uint32Array(HISTORY_ROW_WORDS);
      row[HistoryRowWord.handle] = this.#handleOf(account);
      putWords(row, HistoryRowWord.rowTimestamp, 2, event.timestamp);
      balancesOf(after).forEach((column, i) => {
        putWords(row, HistoryRowWord.balances + (i * BALANCES_WORDS) / 4, 4, column);
      });
      return [row];
    });
  }

  /**
   * Returns an account's handle. Handles are stable: only a rolled-back chain removes accounts, and
   * no booking names those.
   */
  #handleOf(account: bigint): number {
    if (!this.#handles.has(account)) {
      this.#handles.clear();
      for (const id of this.#ledger.accounts.keys()) this.#handles.set(id, this.#handles.size);
    }
    return this.#handles.get(account)!;
  }
}

function requestedRow({ timestamp, requested }: ModelBooking): Uint32Array {
  const row = new Uint32Array(REQUESTED_ROW_WORDS);
  putWords(row, RequestedRowWord.timestamp, 2, timestamp);
  putWords(row, RequestedRowWord.amount, 4, requested);
  return row;
}

function joined(
  events: readonly ModelBooking[],
  rowWords: number,
  rowOf: (event: ModelBooking) => Uint32Array,
): Uint32Array {
  const words = new Uint32Array(events.length * rowWords);
  events.forEach((event, i) => {
    words.set(rowOf(event), i * rowWords);
  });
  return words;
}
