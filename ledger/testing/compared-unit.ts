import { HISTORY_ROW_WORDS, RECORD_WORDS, TransferRowWord } from '../layout.ts';
import type { Machine } from '../machine/machine.ts';
import { type AccountFields, isSpread, TIMESTAMP_MAX } from '../model/fields.ts';
import { ModelLedger } from '../model/ledger.ts';
import { CREATED, InternalStatus } from '../status.ts';
import type { WriteBatch } from '../write-batch.ts';
import { balancesOf, type Command, importedOf, type Result } from './commands.ts';
import { FeedCheck } from './feed-check.ts';
import { rowsOf } from './memory-books.ts';
import { checkDirty, checkDue, checkHistory, checkTransfer, waiting } from './read-checks.ts';
import { packAccounts } from './records.ts';
import { same, sameWords, shown } from './same.ts';
import { type UnitOptions, UnitUnderTest } from './unit-under-test.ts';

const PLAIN = { unit: 0, sequence: 0n, debit: null, credit: null };

/**
 * A test unit that owns all accounts, and runs next to the reference model. They must agree on
 * every result, account, row and deadline.
 */
export class ComparedUnit extends UnitUnderTest {
  readonly model = new ModelLedger();
  readonly #rows = new FeedCheck(this.model);
  readonly #feedCheck = new FeedCheck(this.model);
  /** Cache of packed accounts. The model's accounts are immutable, so an entry never goes stale. */
  readonly #packed = new WeakMap<AccountFields, Uint32Array>();
  /** The ids of pending transfers by their timestamps. */
  readonly #pendingIds = new Map<bigint, bigint>();

  constructor(residentMax: number, options: UnitOptions = {}) {
    super(1, residentMax, { ...options, units: 1 });
    this.initialise();
  }

  override apply(...commands: Command[]): Result[] {
    const first = this.now;
    const results = super.apply(...commands);
    let done = 0;
    for (const command of commands) {
      for (const [i, expected] of this.#expected(command, first + BigInt(done)).entries()) {
        const event = 'events' in command ? command.events[i] : command;
        same(results[done], expected, () => `result ${i} of ${command.kind}, ${shown(event)}`);
        done += 1;
      }
    }
    same(results.length, done, 'count of results');
    same(this.now, first + BigInt(done), 'next timestamp');
    this.model.forgetMarks();
    this.#checkState(this.plain);
    this.#checkState(this.forgetful);
    this.#checkNewRows();
    return results;
  }

  override batch(at: 'once' | 'later' = 'once'): WriteBatch | null {
    const batch = super.batch(at);
    if (batch === null) return null;
    const expected = this.#feedCheck.takeExpected();
    sameWords(batch.transfers, expected.transfers, 'rows of the fold');
    sameWords(batch.pendings, expected.pendings, 'pendings of the fold');
    sameWords(batch.requested, expected.requested, 'requested amounts of the fold');
    sameWords(batch.failedIds, expected.failedIds, 'burnt ids of the fold');
    same(sorted(rowsOf(batch.history, HISTORY_ROW_WORDS)), sorted(expected.history), 'history');
    return batch;
  }

  override restart(): void {
    this.seal();
    super.restart();
    this.#checkState(this.forgetful);
  }

  /**
   * Compares the unit's read queries with the model: for these transfer ids and accounts, and for
   * the expiries that are due.
   */
  checkReads(ids: readonly bigint[], accounts: readonly bigint[]): void {
    const { model, plain, forgetful, books } = this;
    for (const id of ids) checkTransfer(model, plain, forgetful, books, id);
    for (const id of accounts) checkHistory(model, plain, forgetful, id);
    checkDirty(model, plain, forgetful);
    for (const machine of [plain, forgetful]) checkDue(model, machine, this.now);
  }

  #expected(command: Command, at: bigint): Result[] {
    const { model } = this;
    switch (command.kind) {
      case 'accounts':
        return model
          .createAccounts(command.events, at, importedOf(command))
          .map((result) => ({ ...result, ...PLAIN }));
      case 'transfers':
        return model
          .createTransfers(command.events, at, importedOf(command))
          .map(({ booked, ...result }) => {
            if (booked !== null) this.#pendingIds.set(booked.record.timestamp, booked.record.id);
            if (booked === null || !command.balances) return { ...result, ...PLAIN };
            // A unit has only a part of a spread account, and does not show it.
            const show = (one: AccountFields) => (isSpread(one.id) ? null : balancesOf(one));
            return { ...result, ...PLAIN, debit: show(booked.debit), credit: show(booked.credit) };
          });
      case 'expire':
        return command.timestamps.map((timestamp, i) => {
          const now = at + BigInt(i);
          const id = this.#pendingIds.get(timestamp) ?? 0n;
          const deadline = model.pendings.get(id)?.deadline ?? null;
          return deadline !== null && deadline <= now && model.expire(id, now)
            ? { status: CREATED, timestamp, ...PLAIN }
            : { status: InternalStatus.not_expired, timestamp: now, ...PLAIN };
        });
      default:
        throw new Error(`a single unit gets no ${command.kind}`);
    }
  }

  #checkState(machine: Machine): void {
    const { accounts, bookings } = this.model;
    same(machine.accountCount, accounts.size, 'count of accounts');
    const words = new Uint32Array(RECORD_WORDS);
    let handle = 0;
    for (const account of accounts.values()) {
      if (!this.#packed.has(account)) this.#packed.set(account, packAccounts([account]));
      machine.readAccount(handle, words, 0);
      sameWords(words, this.#packed.get(account)!, `account ${account.id}`);
      handle += 1;
    }
    same(machine.nextDeadline, waiting(this.model)[0]?.deadline ?? null, 'next deadline');
    same(machine.lastRowTimestamp, bookings.at(-1)?.timestamp ?? 0n, 'last row timestamp');
  }

  #checkNewRows(): void {
    const from = this.model.bookings[this.#rows.done]?.timestamp;
    const { transfers } = this.#rows.takeExpected();
    const rows = from === undefined ? [] : this.plain.dirtyRows(from, TIMESTAMP_MAX, false, 1e6);
    const words = new Uint32Array(transfers.length);
    rows.forEach((row, i) => {
      words.set(row, i * row.length);
      words[i * row.length + TransferRowWord.pendingState] = 0;
    });
    sameWords(words, transfers, 'new rows');
  }
}

function sorted(rows: readonly Uint32Array[]): string[] {
  return rows.map((row) => row.join()).sort();
}
