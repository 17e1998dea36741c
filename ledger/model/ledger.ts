import { AccountStatus, TransferStatus as S } from '../status.ts';
import { createAccount } from './accounts.ts';
import {
  AccountBit,
  type AccountFields,
  Flag,
  has,
  type ModelRequest,
  type TransferFields,
} from './fields.ts';
import { type ModelBooking, type ModelPending, ModelState } from './state.ts';
import { bookNew, createTransfer } from './transfers.ts';
import { bookEnd, expirePending } from './two-phase.ts';

export interface ModelResult {
  readonly status: number;
  /** The stored timestamp for `created` and `exists`, and otherwise the time of the event. */
  readonly timestamp: bigint;
}

export interface ModelTransferResult extends ModelResult {
  /**
   * For `created` and `exists`, the stored transfer and its 2 accounts just after this event.
   * Otherwise null.
   */
  readonly booked: {
    readonly record: TransferFields;
    readonly debit: AccountFields;
    readonly credit: AccountFields;
  } | null;
}

/**
 * Refusals that depend on the ledger's current state, such as insufficient funds. They mark the
 * transfer's id as failed, so that a retry can never succeed.
 */
export const TRANSIENT: readonly number[] = [
  S.debit_account_not_found,
  S.credit_account_not_found,
  S.pending_transfer_not_found,
  S.debit_account_already_closed,
  S.credit_account_already_closed,
  S.debit_account_blocked,
  S.credit_account_blocked,
  S.exceeds_credits,
  S.exceeds_debits,
];

/**
 * The reference model for tests: one sequential, unsharded ledger of maps and bigints. A cluster's
 * results must equal this ledger's for some serial order of the transactions.
 */
export class ModelLedger {
  readonly #state = new ModelState();
  /** All accounts by id, in order of creation. */
  readonly accounts: ReadonlyMap<bigint, AccountFields> = this.#state.accounts;
  readonly transfers: ReadonlyMap<bigint, TransferFields> = this.#state.transfers;
  /** Every transfer that was ever pending, by its id. */
  readonly pendings: ReadonlyMap<bigint, ModelPending> = this.#state.pendings;
  /**
   * Ids of transfers that failed for a transient reason and can never succeed, each with the time
   * of the failure.
   */
  readonly failedIds: ReadonlyMap<bigint, bigint> = this.#state.failedIds;
  readonly bookings: readonly ModelBooking[] = this.#state.bookings;

  /**
   * Creates accounts, and returns a result for each. `events` may be a single account, a linked
   * chain or a whole request. Event `i` happens at `at + i` ns.
   */
  createAccounts(
    events: readonly AccountFields[],
    at: bigint,
    imported = events.length > 0 && has(events[0]!, AccountBit.imported),
  ): ModelResult[] {
    const state = this.#state;
    const request: ModelRequest = { timestamp: at, imported };
    return this.#inChains(
      events,
      at,
      (event, time) => createAccount(state, event, time, request),
      (event, time, status) => {
        const isStored = status === AccountStatus.created || status === AccountStatus.exists;
        return { status, timestamp: isStored ? state.accounts.get(event.id)!.timestamp : time };
      },
      (result) => result,
    );
  }

  /**
   * Creates transfers, and returns a result for each. `events` may be a single transfer, a linked
   * chain or a whole request. Event `i` happens at `at + i` ns.
   */
  createTransfers(
    events: readonly TransferFields[],
    at: bigint,
    imported = events.length > 0 && has(events[0]!, Flag.imported),
  ): ModelTransferResult[] {
    const state = this.#state;
    const request: ModelRequest = { timestamp: at, imported };
    const withAccounts = (record: TransferFields) => ({
      record,
      debit: state.accounts.get(record.debit)!,
      credit: state.accounts.get(record.credit)!,
    });
    return this.#inChains(
      events,
      at,
      (event, time) => createTransfer(state, event, time, request),
      (event, time, status): ModelTransferResult => {
        const isStored = status === S.created || status === S.exists;
        if (!isStored) return { status, timestamp: time, booked: null };
        const record = state.transfers.get(event.id)!;
        return { status, timestamp: record.timestamp, booked: withAccounts(record) };
      },
      (result, event) => {
        if (TRANSIENT.includes(result.status))
          state.set(state.failedIds, event.id, result.timestamp);
        return { ...result, booked: result.booked && withAccounts(result.booked.record) };
      },
    );
  }

  /**
   * Books the expiry of a pending transfer. Returns false if it is not pending or has no timeout.
   * The caller decides whether it is due.
   */
  expire(pendingId: bigint, at: bigint): boolean {
    const pending = this.pendings.get(pendingId);
    if (pending?.state !== 'pending' || pending.deadline === null) return false;
    expirePending(this.#state, pending, at);
    return true;
  }

  /**
   * Books a transfer that the real ledger has already accepted, as it was stored, without checking
   * limits or closed accounts. Returns false if its id is taken, or if its accounts or its pending
   * transfer are missing.
   */
  assume(record: TransferFields): boolean {
    const { accounts, transfers, pendings } = this;
    if (transfers.has(record.id)) return false;
    if (!accounts.has(record.debit) || !accounts.has(record.credit)) return false;
    const pending = pendings.get(record.pendingId);
    if (!has(record, Flag.post | Flag.void)) bookNew(this.#state, record, record.amount);
    else if (pending?.state === 'pending') bookEnd(this.#state, record, pending, record.amount);
    else return false;
    return true;
  }

  /**
   * Frees the undo log and all `bookings` except the last, to save memory in histories of millions
   * of transfers.
   */
  forgetPast(): void {
    this.forgetMarks();
    this.#state.bookings.splice(0, this.bookings.length - 1);
  }

  /** Returns a savepoint to which `undo` can roll back. */
  mark(): number {
    return this.#state.journal.length;
  }

  undo(mark: number): void {
    const { journal } = this.#state;
    while (journal.length > mark) journal.pop()!();
  }

  /** Frees the undo log, which invalidates all savepoints. */
  forgetMarks(): void {
    this.#state.journal.length = 0;
  }

  /**
   * Applies events as linked chains. A chain is a run of events with `linked`, ended by the first
   * without it. At its first failure it is rolled back, and `afterUndo` then applies the failure's
   * lasting effects.
   */
  #inChains<E extends { readonly flags: number }, R extends ModelResult>(
    events: readonly E[],
    timestamp: bigint,
    apply: (event: E, at: bigint) => number,
    resultOf: (event: E, at: bigint, status: number) => R,
    afterUndo: (result: R, event: E) => R,
  ): R[] {
    const results: R[] = [];
    const at = (i: number) => timestamp + BigInt(i);
    const isOpen = (i: number) => i === events.length - 1 && has(events[i]!, Flag.linked);
    let first = 0;
    let mark = this.mark();
    let hasFailed = false;
    for (const [i, event] of events.entries()) {
      let status: number = S.linked_event_failed;
      if (isOpen(i)) status = S.linked_event_chain_open;
      else if (!hasFailed) status = apply(event, at(i));
      results.push(resultOf(event, at(i), status));
      if (status !== S.created && !hasFailed) {
        hasFailed = true;
        this.undo(mark);
        results[i] = afterUndo(results[i]!, event);
        for (let j = first; j < i; j += 1) {
          results[j] = resultOf(events[j]!, at(j), S.linked_event_failed);
        }
      }
      if (!has(event, Flag.linked)) [first, mark, hasFailed] = [i + 1, this.mark(), false];
    }
    return results;
  }
}
