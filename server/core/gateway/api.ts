import type { TrialBalance } from '../../../ledger/books/trial-balance.ts';
import type { EvenkeelError } from '../error.ts';
import type { AccountsRequest, AccountTransfersRequest, TransferQuery } from '../reads/query.ts';

/**
 * A server as its gRPC services see it: packed events go in, and packed results come out in the
 * same order. Any server takes any request. Nothing here blocks: `done` is called later, exactly
 * once, unless the request was cancelled before.
 */
export interface Gateway {
  /**
   * `records` has RECORD_WORDS for each account, and at most EVENTS_PER_REQUEST_MAX accounts. The
   * result has RESULT_WORDS for each.
   */
  createAccounts(records: Uint32Array, count: number, done: GatewayDone): RequestHandle;
  /**
   * The notes of the transfers follow their records (noted-records.ts). The result has
   * RESULT_WORDS for each transfer, or RESULT_WITH_BALANCES_WORDS if `balances`.
   *
   * The transfers of a `bundle` have one route (bundle.ts) and different callers, so none waits for
   * another's result: those that would have to wait have the status 0, and must be sent again one by
   * one. If each has come in a message of its own, `messages` is their count, by which the request is
   * counted and limited.
   */
  createTransfers(
    records: Uint32Array,
    count: number,
    balances: boolean,
    done: GatewayDone,
    bundle?: BundleProgress,
    messages?: number,
  ): RequestHandle;
  /** Unless this is true, the transfers of a bundle must have the same credit unit too. */
  readonly bundlesByDebitUnit?: boolean;
  /**
   * `ids` has four words for each account. The result has the records of those found, in the order
   * of the ids. Linearizable. A `consistent` read has whole transfers and chains
   * (consistent-read.ts). It fails with `unavailable` after READ_WAIT_MS_MAX.
   */
  lookupAccounts(
    ids: Uint32Array,
    count: number,
    done: GatewayDone,
    consistent?: boolean,
  ): RequestHandle;
  /**
   * The result has the rows (TRANSFER_ROW_WORDS) of the transfers found, in the order of the ids.
   * Every unit is asked. Linearizable, and `consistent` as for accounts. A plain look-up that gets
   * the transfers' records as they were `sent` needs only the units that could have booked these.
   */
  lookupTransfers(
    ids: Uint32Array,
    count: number,
    done: GatewayDone,
    consistent?: boolean,
    sent?: Uint32Array,
  ): RequestHandle;
  /**
   * The result has the account's current record (RECORD_WORDS), then its transfers' rows
   * (TRANSFER_ROW_WORDS), each followed by BALANCES_WORDS if `balances`. It is empty if there is no
   * such account. Linearizable.
   */
  accountTransfers(query: AccountTransfersRequest, done: PageDone): RequestHandle;
  /**
   * Reads the first page of `accountTransfers` for each query, all in one consistent read. None may
   * be of a spread account. Accounts that don't exist are left out.
   */
  consistentStatements(
    queries: readonly AccountTransfersRequest[],
    done: StatementsDone,
  ): RequestHandle;
  /**
   * The result has the account's balances (BALANCE_WORDS) after everything booked up to
   * `timestamp`, where 0n means now. It is empty if there was no such account at that time.
   * Linearizable.
   */
  accountBalance(accountId: Uint32Array, timestamp: bigint, done: GatewayDone): RequestHandle;
  /** The result has account records from all units, or from the one that is named. Linearizable. */
  queryAccounts(query: AccountsRequest, done: PageDone): RequestHandle;
  /** The result has transfer rows (TRANSFER_ROW_WORDS) from all units. Linearizable. */
  queryTransfers(query: TransferQuery, done: PageDone): RequestHandle;
  /**
   * Gives the notes for rows that another read has given, and so checks no rights. Fails with
   * `unavailable` after READ_WAIT_MS_MAX. Linearizable.
   */
  readNotes(rows: readonly Uint32Array[], done: NotesDone): RequestHandle;
  /** Gives a result for each id, once the erasures are committed. */
  eraseNotes(request: ErasureRequest, done: ErasureDone): RequestHandle;
  /**
   * The result has the open crossings of a home unit, oldest first, in rows of CROSSING_WORDS
   * (unit/open-crossings.ts). Fails with `invalid_request` if there is no such unit. Linearizable.
   */
  openCrossings(query: CrossingsQuery, done: GatewayDone): RequestHandle;
  /**
   * Adds up all accounts of all units as of one consistent cut, and tells whether they balance.
   * `epoch` names an earlier cut, and 0 takes a new one. Fails with `invalid_request` if there is
   * no such epoch yet, and with `epoch_gone` if it is no longer kept. A `ledger` other than 0
   * leaves out the sums of all others; it must exist.
   */
  trialBalance(epoch: number, done: TrialBalanceDone, ledger?: number): RequestHandle;
  /**
   * False while the gateway holds as much as it may: read no further requests until `onRoom` is
   * called.
   */
  readonly hasRoom: boolean;
  onRoom(callback: () => void): void;
  /** From now on a request begins no further part while it has so much under way in other units. */
  limitParts(bytesMax: number): void;
}

/** Readers and writers get this part of a gateway. */
export type LedgerGateway = Omit<
  Gateway,
  | 'readNotes'
  | 'eraseNotes'
  | 'openCrossings'
  | 'trialBalance'
  | 'hasRoom'
  | 'onRoom'
  | 'limitParts'
>;

/** The empty result that accompanies an error. */
export const NO_WORDS = new Uint32Array(0);
/** The page token of a first page, and the next page token after the last page. */
export const NO_TOKEN = new Uint8Array(0);

export interface CrossingsQuery {
  /** Units are numbered from 1. */
  readonly unit: number;
  readonly minAgeMs: number;
  /** The limit is at least 1. */
  readonly limit: number;
}

/** An account's page is as `accountTransfers` gives it. */
export interface StatementPage {
  readonly words: Uint32Array;
  readonly token: Uint8Array;
}

/** The numbers are those of ledger.proto. */
export const ErasureStatus = {
  erased: 1,
  alreadyErased: 2,
  noNote: 3,
  notFound: 4,
  archived: 5,
} as const;

export interface ErasureRequest {
  /** Each id has four words. There are at most ERASED_IDS_MAX. */
  readonly ids: Uint32Array;
  /** Transfers of other ledgers count as not found. */
  readonly isAllowed: (ledger: number) => boolean;
  /** Nothing is erased, and the results say what would be. */
  readonly isDryRun: boolean;
}

export interface ErasureResult {
  readonly status: (typeof ErasureStatus)[keyof typeof ErasureStatus];
  /** The ledgers of the notes. Several units may each have booked a transfer with the id. */
  readonly ledgers: readonly number[];
}

export type ErasureDone = Done<readonly ErasureResult[]>;

/** Each row has its packed note (ledger/note.ts), that of its pending transfer, or null. */
export type RowNotes = readonly (Uint32Array | null)[];
export type NotesDone = Done<RowNotes>;

/** With an error the answer is empty, or null. */
export type Done<Answer> = (error: EvenkeelError | null, answer: Answer) => void;
export type TrialBalanceDone = Done<TrialBalance | null>;
export type GatewayDone = Done<Uint32Array>;
/**
 * These transfers of a bundle have ended before the rest. `results` has room for all. What the request
 * ends with, be it an error, does not concern them.
 */
export type BundleProgress = (ended: readonly number[], results: Uint32Array) => void;
export type StatementsDone = Done<readonly StatementPage[]>;
/** The next page goes on at `nextPageToken`, which is empty after the last page. */
export type PageDone = (
  error: EvenkeelError | null,
  words: Uint32Array,
  nextPageToken: Uint8Array,
) => void;

/**
 * The caller cancels when it has lost interest. What was proposed may still take effect, so the
 * outcome is unknown.
 */
export interface RequestHandle {
  cancel(): void;
}
