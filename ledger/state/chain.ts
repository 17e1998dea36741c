import type { Digest } from '../digest.ts';
import type { AccountHandle } from '../handle.ts';
import type { KnownIds } from '../ids/id-status.ts';
import type { RowRing } from '../ids/row-ring.ts';
import { invariant } from '../invariant.ts';
import { PENDING_ROW_WORDS, PendingRowWord, PendingState } from '../layout.ts';
import { LINKED_EVENT_FAILED } from '../status.ts';
import { WordBuffer } from '../words.ts';
import { type AccountStore, HotWord } from './account-store.ts';
import type { Blocks } from './blocks.ts';
import type { EventRows } from './event-rows.ts';
import type { EventTime } from './event-time.ts';
import type { Timeouts } from './timeouts.ts';

const ACCOUNT_WORDS = 32;
/** Size in words of an undo record: an account's index, then its fields before the change. */
const SAVED_WORDS = 1 + ACCOUNT_WORDS;

/**
 * The parts of the ledger's state that are rolled back when an atomic chain of linked transfers or
 * accounts fails.
 */
interface Undoable {
  readonly accounts: AccountStore;
  readonly blocks: Blocks;
  readonly ids: KnownIds;
  readonly timeouts: Timeouts;
  readonly requested: RowRing;
  readonly history: WordBuffer;
  readonly pendings: WordBuffer;
  readonly events: EventRows;
  readonly digest: Digest;
  readonly time: EventTime;
  lastRowLo: number;
  lastRowHi: number;
}

/**
 * The results written so far for the current batch. When a linked transfer fails, those of its
 * chain's earlier transfers are overwritten.
 */
interface ChainResults {
  readonly count: number;
  fail(result: number, status: number, timestampLo: number, timestampHi: number): void;
}

/**
 * The undo log that makes a chain of linked transfers or accounts atomic. While a chain is open,
 * each account is saved before it changes. Most other state is append-only, and is rolled back by
 * truncation.
 */
export class ChainUndoLog {
  open = false;
  broken = false;
  readonly #saved = new WordBuffer();
  #accounts = 0;
  #changed = 0;
  #rows = 0;
  #requested = 0;
  #history = 0;
  #pendings = 0;
  #events = 0;
  #lastRowLo = 0;
  #lastRowHi = 0;
  #timeLo = 0;
  #timeHi = 0;
  #firstResult = 0;
  #digestA = 0;
  #digestB = 0;

  /**
   * Begins an atomic chain of linked transfers or accounts: records the state to roll back to. Call
   * it before applying the first.
   */
  begin(state: Undoable, results: ChainResults): void {
    invariant(!this.open, 'a chain begins inside another');
    this.open = true;
    this.broken = false;
    this.#accounts = state.accounts.count;
    this.#changed = state.accounts.changedCount;
    this.#rows = state.ids.rows.end;
    this.#requested = state.requested.end;
    this.#history = state.history.length;
    this.#pendings = state.pendings.length;
    this.#events = state.events.length;
    this.#lastRowLo = state.lastRowLo;
    this.#lastRowHi = state.lastRowHi;
    this.#timeLo = state.time.lo;
    this.#timeHi = state.time.hi;
    this.#firstResult = results.count;
    this.#digestA = state.digest.a;
    this.#digestB = state.digest.b;
    this.#saved.truncate(0);
    state.blocks.clearUndo();
  }

  /**
   * Saves the account to the undo log, if an atomic chain of linked transfers is being applied.
   * Call it before every change of an account.
   */
  save(state: Undoable, handle: AccountHandle): void {
    if (!this.open) return;
    const at = this.#saved.addRow(SAVED_WORDS);
    const { words } = this.#saved;
    const page = state.accounts.pageOf(handle);
    const row = state.accounts.offsetOf(handle);
    words[at] = handle;
    for (let word = 0; word < ACCOUNT_WORDS; word += 1) words[at + 1 + word] = page[row + word]!;
  }

  /**
   * Fails the atomic chain at the current transfer or account: rolls back the earlier ones, and
   * changes their results to `linked_event_failed`.
   */
  break(state: Undoable, results: ChainResults): void {
    invariant(this.open && !this.broken, 'no open, intact chain to fail');
    this.broken = true;
    this.undo(state);
    this.#failResults(state, results);
  }

  /**
   * Rolls back all changes since the chain of linked operations began, except the results and the
   * clock.
   */
  undo(state: Undoable): void {
    invariant(this.open, 'there is no chain to undo');
    state.blocks.undo();
    this.#undoAccounts(state);
    this.#undoTimeouts(state);
    state.ids.undoRows(this.#rows);
    state.requested.truncate(this.#requested);
    state.history.truncate(this.#history);
    state.pendings.truncate(this.#pendings);
    state.events.truncate(this.#events);
    state.lastRowLo = this.#lastRowLo;
    state.lastRowHi = this.#lastRowHi;
    state.digest.a = this.#digestA;
    state.digest.b = this.#digestB;
  }

  end(): void {
    this.open = false;
    this.broken = false;
  }

  #undoAccounts(state: Undoable): void {
    const { words } = this.#saved;
    const { totals } = state.accounts;
    for (let at = this.#saved.length - SAVED_WORDS; at >= 0; at -= SAVED_WORDS) {
      const handle = words[at]! as AccountHandle;
      const page = state.accounts.pageOf(handle);
      const row = state.accounts.offsetOf(handle);
      const total = page[row + HotWord.total]!;
      totals.takeBalances(total, page, row + HotWord.debitsPending);
      for (let word = 0; word < ACCOUNT_WORDS; word += 1) page[row + word] = words[at + 1 + word]!;
      totals.addBalances(total, page, row + HotWord.debitsPending);
    }
    // The accounts' dirty flags were restored too, so the list of dirty accounts must match.
    state.accounts.removeFrom(this.#accounts, this.#changed);
  }

  #undoTimeouts({ pendings, timeouts }: Undoable): void {
    const { words } = pendings;
    const last = pendings.length - PENDING_ROW_WORDS;
    for (let at = last; at >= this.#pendings; at -= PENDING_ROW_WORDS) {
      const lo = words[at + PendingRowWord.timestamp]!;
      const hi = words[at + PendingRowWord.timestamp + 1]!;
      const deadlineLo = words[at + PendingRowWord.deadline]!;
      const deadlineHi = words[at + PendingRowWord.deadline + 1]!;
      if ((deadlineLo | deadlineHi) === 0) continue;
      if (words[at + PendingRowWord.state] === PendingState.pending) timeouts.remove(lo, hi);
      else timeouts.add(lo, hi, deadlineLo, deadlineHi);
    }
  }

  /**
   * Overwrites the results of a failed chain's earlier transfers or accounts with
   * `linked_event_failed`, each at its own timestamp. Leaves the clock at the one that failed.
   */
  #failResults(state: Undoable, results: ChainResults): void {
    const { time, digest } = state;
    const { lo, hi } = time;
    time.set(this.#timeLo, this.#timeHi);
    for (let result = this.#firstResult; result < results.count; result += 1) {
      results.fail(result, LINKED_EVENT_FAILED, time.lo, time.hi);
      digest.event(LINKED_EVENT_FAILED, time.lo, time.hi);
      time.next();
    }
    invariant(time.lo === lo && time.hi === hi, 'a chain lost count of its events');
  }
}
