import type { TrialSums } from '../../../../ledger/books/trial-balance.ts';
import {
  AccountWord,
  BALANCES_WORDS,
  RECORD_WORDS,
  RESULT_WITH_BALANCES_WORDS,
  RESULT_WORDS,
  ResultFlag,
  ResultWord,
  TRANSFER_ROW_WORDS,
  TransferRowWord,
  TransferWord,
} from '../../../../ledger/layout.ts';
import { AccountStatus, TransferStatus } from '../../../../ledger/status.ts';
import { NO_WORDS } from '../../../../ledger/words.ts';
import type { EvenkeelError } from '../../../core/error.ts';
import type {
  CrossingsQuery,
  EarlyResults,
  ErasureDone,
  ErasureRequest,
  Gateway,
  GatewayDone,
  NotesDone,
  PageDone,
  RequestHandle,
  StatementsDone,
  TrialBalanceDone,
} from '../../../core/gateway/api.ts';
import { ErasureStatus } from '../../../core/gateway/api.ts';
import { readStatements } from '../../../core/gateway/statements.ts';
import { BALANCE_WORDS, BalanceWord } from '../../../core/reads/account-balance.ts';
import type {
  AccountFilter,
  AccountTransfersRequest,
  TransferFilter,
} from '../../../core/reads/query.ts';
import { CROSSING_WORDS, CrossingWord } from '../../../core/unit/open-crossings.ts';
import { concat } from '../../../core/words.ts';

interface Held {
  readonly answer: () => void;
  readonly done: GatewayDone;
  cancelled: boolean;
}

/**
 * Just enough of a ledger to show that requests arrive and responses go back. Amounts must stay
 * below 2^32. It answers in a later event-loop iteration, or when the test releases a request.
 */
export class FakeGateway implements Gateway {
  hasCapacity = true;
  coalescesByDebitUnit = true;
  /**
   * The trial balance to return. If null, it returns a small one for whatever epoch is requested.
   */
  balance: TrialSums | null = null;
  /** Whether requests wait in `held` until the test calls `release` or `fail`. */
  holding = false;
  readonly held: Held[] = [];
  cancelled = 0;
  /** Number of requests started. A coalesced request counts once for each of its messages. */
  started = 0;
  /** The low words of the ids in each request for transfers. */
  readonly transferRequests: number[][] = [];
  /** A request with one of these ids is refused whole: at once if the id is even, else later. */
  readonly refusals = new Map<number, EvenkeelError>();
  /** The ids of the transfers that get no result in a coalesced request. */
  readonly slowIds = new Set<number>();
  /** Ends the transfers at these indexes of the last coalesced request before the rest. */
  endEarly: (...events: number[]) => void = () => {};

  readonly #accounts = new Map<string, Uint32Array>();
  readonly #transfers = new Map<string, Uint32Array>();
  #clock = 1_000;
  #roomCallbacks: (() => void)[] = [];

  createAccounts(records: Uint32Array, count: number, done: GatewayDone): RequestHandle {
    const results = new Uint32Array(count * RESULT_WORDS);
    for (let i = 0; i < count; i += 1) {
      const record = records.slice(i * RECORD_WORDS, (i + 1) * RECORD_WORDS);
      const known = this.#accounts.get(key(record, AccountWord.id));
      if (known === undefined) {
        record[AccountWord.timestamp] = this.#tick();
        this.#accounts.set(key(record, AccountWord.id), record);
      }
      const at = i * RESULT_WORDS;
      results[at + ResultWord.status] = known ? AccountStatus.exists : AccountStatus.created;
      results[at + ResultWord.timestamp] = (known ?? record)[AccountWord.timestamp]!;
    }
    return this.#answer(done, results);
  }

  createTransfers(
    records: Uint32Array,
    count: number,
    balances: boolean,
    done: GatewayDone,
    bundle?: EarlyResults,
    messages = 1,
  ): RequestHandle {
    this.started += messages - 1;
    const ids = Array.from({ length: count }, (_, i) => records[i * RECORD_WORDS]!);
    this.transferRequests.push(ids);
    const refused = ids.find((id) => this.refusals.has(id));
    if (refused !== undefined) {
      const refuse = () => done(this.refusals.get(refused)!, NO_WORDS);
      if (refused % 2 === 1) return this.#answer(refuse, NO_WORDS);
      refuse();
      return { cancel: () => {} };
    }
    const stride = balances ? RESULT_WITH_BALANCES_WORDS : RESULT_WORDS;
    const results = new Uint32Array(count * stride);
    for (let i = 0; i < count; i += 1) {
      const record = records.slice(i * RECORD_WORDS, (i + 1) * RECORD_WORDS);
      if (!bundle || !this.slowIds.has(ids[i]!)) this.#book(record, results, i * stride, balances);
    }
    this.endEarly = (...events) => bundle!(events, results);
    return this.#answer(done, results);
  }

  lookupAccounts(ids: Uint32Array, count: number, done: GatewayDone): RequestHandle {
    return this.#answer(done, concat(lookup(this.#accounts, ids, count)));
  }

  lookupTransfers(ids: Uint32Array, count: number, done: GatewayDone): RequestHandle {
    return this.#answer(done, concat(lookup(this.#transfers, ids, count)));
  }

  consistentStatements(
    queries: readonly AccountTransfersRequest[],
    done: StatementsDone,
  ): RequestHandle {
    return readStatements(this, queries, done);
  }

  /** Each row gets the latest balances, because the fake keeps no history. */
  accountTransfers(query: AccountTransfersRequest, done: PageDone): RequestHandle {
    const id = key(query.accountId, 0);
    const account = this.#accounts.get(id);
    const balances = query.balances === true ? balancesOf(account) : [];
    const rows = [...this.#transfers.values()].filter((row) => {
      const booked = BigInt(row[TransferRowWord.rowTimestamp]!);
      const ours = [TransferWord.debitAccountId, TransferWord.creditAccountId];
      return (
        ours.some((word) => key(row, word) === id) &&
        booked >= query.fromTimestamp &&
        booked <= query.toTimestamp
      );
    });
    if (query.reversed) rows.reverse();
    const page = rows.slice(0, query.limit).flatMap((row) => [row, ...balances]);
    return this.#answer(withToken(done), account ? concat([account, ...page]) : NO_WORDS);
  }

  accountBalance(accountId: Uint32Array, timestamp: bigint, done: GatewayDone): RequestHandle {
    const account = this.#accounts.get(key(accountId, 0));
    const words = new Uint32Array(BALANCE_WORDS);
    if (account !== undefined) words.set(balancesOf(account)[0]!);
    words[BalanceWord.ledger] = account?.[AccountWord.ledger] ?? 0;
    words[BalanceWord.final] = timestamp === 0n ? 0 : 1;
    return this.#answer(done, account === undefined ? NO_WORDS : words);
  }

  queryAccounts(query: AccountFilter, done: PageDone): RequestHandle {
    const accounts = [...this.#accounts.values()].filter(
      (record) => query.ledger === undefined || record[AccountWord.ledger] === query.ledger,
    );
    return this.#answer(withToken(done), concat(accounts.slice(0, query.limit)));
  }

  queryTransfers(query: TransferFilter, done: PageDone): RequestHandle {
    const rows = [...this.#transfers.values()].filter(
      (row) =>
        query.amountMin === undefined || BigInt(row[TransferWord.amount]!) >= query.amountMin,
    );
    return this.#answer(withToken(done), concat(rows.slice(0, query.limit)));
  }

  /** Finds no notes, because the fake stores none. */
  readNotes(rows: readonly Uint32Array[], done: NotesDone): RequestHandle {
    const notes = rows.map(() => null);
    return this.#answer((error) => done(error, notes), NO_WORDS);
  }

  eraseNotes({ ids }: ErasureRequest, done: ErasureDone): RequestHandle {
    const results = new Array(ids.length / 4).fill({ status: ErasureStatus.noNote, ledgers: [] });
    return this.#answer((error) => done(error, results), NO_WORDS);
  }

  /** Each transfer counts as an open crossing. Those of unit 1 are decided. */
  openCrossings({ unit, limit }: CrossingsQuery, done: GatewayDone): RequestHandle {
    const rows = [...this.#transfers.values()].slice(0, limit).map((transfer) => {
      const row = new Uint32Array(CROSSING_WORDS);
      row.set(transfer.subarray(0, RECORD_WORDS), CrossingWord.record);
      row[CrossingWord.homeUnit] = unit;
      row[CrossingWord.farUnit] = unit + 1;
      row[CrossingWord.isDecided] = unit === 1 ? 1 : 0;
      row[CrossingWord.age] = 7_000;
      return row;
    });
    return this.#answer(done, concat(rows));
  }

  /**
   * Every epoch has the same trial balance: it does not balance, and has a sum of more than 16
   * bytes.
   */
  trialBalance(epoch: number, done: TrialBalanceDone): RequestHandle {
    const zero = { debitsPending: 0n, creditsPending: 0n, creditsPosted: 0n };
    const codes = [{ code: 10, accounts: 2, ...zero, debitsPosted: 2n ** 130n }];
    const sent = { sentPending: 0n, sentPosted: 7n, receivedPending: 0n, receivedPosted: 5n };
    const pairs = [{ fromUnit: 1, toUnit: 2, crossings: 3, ...sent }];
    const cuts = [{ unit: 1, timestamp: 77n }];
    const small = { epoch, cuts, ledgers: [{ ledger: 978, codes, pairs }], wrong: ['all of it'] };
    return this.#answer(() => done(null, this.balance ?? small), NO_WORDS);
  }

  /** Does nothing, because the fake has no units to divide a request among. */
  limitParts(): void {}

  onCapacity(callback: () => void): void {
    this.#roomCallbacks.push(callback);
  }

  makeRoom(): void {
    this.hasCapacity = true;
    for (const callback of this.#roomCallbacks.splice(0)) callback();
  }

  /** Answers held requests by their position among those held. */
  release(...positions: number[]): void {
    for (const position of positions) {
      const held = this.held[position]!;
      if (!held.cancelled) held.answer();
    }
  }

  fail(position: number, error: EvenkeelError): void {
    this.held[position]!.done(error, NO_WORDS);
  }

  #book(record: Uint32Array, results: Uint32Array, at: number, balances: boolean): void {
    const id = key(record, TransferWord.id);
    const debit = this.#accounts.get(key(record, TransferWord.debitAccountId));
    const credit = this.#accounts.get(key(record, TransferWord.creditAccountId));
    const known = this.#transfers.get(id);
    let status: number = TransferStatus.created;
    if (known !== undefined) status = TransferStatus.exists;
    else if (debit === undefined) status = TransferStatus.debit_account_not_found;
    else if (credit === undefined) status = TransferStatus.credit_account_not_found;
    else {
      debit[AccountWord.debitsPosted]! += record[TransferWord.amount]!;
      credit[AccountWord.creditsPosted]! += record[TransferWord.amount]!;
      const row = new Uint32Array(TRANSFER_ROW_WORDS);
      record[TransferWord.timestamp] = this.#tick();
      row.set(record);
      row[TransferRowWord.rowTimestamp] = record[TransferWord.timestamp]!;
      this.#transfers.set(id, row);
    }
    results[at + ResultWord.status] = status;
    const stamped = known ?? record;
    results[at + ResultWord.timestamp] = stamped[TransferWord.timestamp] || this.#tick();
    if (balances) putBalances(results, at, debit, credit);
  }

  #answer(done: GatewayDone, words: Uint32Array): RequestHandle {
    this.started += 1;
    const held: Held = { answer: () => done(null, words), done, cancelled: false };
    if (this.holding) this.held.push(held);
    else setImmediate(() => !held.cancelled && held.answer());
    return {
      cancel: () => {
        held.cancelled = true;
        this.cancelled += 1;
      },
    };
  }

  #tick(): number {
    this.#clock += 1;
    return this.#clock;
  }
}

/** The next-page token of every page. */
export const NEXT_PAGE = Uint8Array.of(1, 2, 3);

function withToken(done: PageDone): GatewayDone {
  return (error, words) => done(error, words, NEXT_PAGE);
}

function balancesOf(account: Uint32Array | undefined): Uint32Array[] {
  const from = AccountWord.debitsPending;
  return account === undefined ? [] : [account.slice(from, from + BALANCES_WORDS)];
}

function putBalances(
  results: Uint32Array,
  at: number,
  debit: Uint32Array | undefined,
  credit: Uint32Array | undefined,
): void {
  const from = AccountWord.debitsPending;
  if (debit !== undefined) {
    results[at + ResultWord.flags]! |= ResultFlag.debitBalances;
    results.set(debit.subarray(from, from + BALANCES_WORDS), at + RESULT_WORDS);
  }
  if (credit !== undefined) {
    results[at + ResultWord.flags]! |= ResultFlag.creditBalances;
    results.set(credit.subarray(from, from + BALANCES_WORDS), at + RESULT_WORDS + BALANCES_WORDS);
  }
}

function lookup(rows: Map<string, Uint32Array>, ids: Uint32Array, count: number): Uint32Array[] {
  const wanted = Array.from({ length: count }, (_, i) => rows.get(key(ids, i * 4)));
  return wanted.filter((row) => row !== undefined);
}

function key(words: Uint32Array, offset: number): string {
  return words.subarray(offset, offset + 4).join();
}
