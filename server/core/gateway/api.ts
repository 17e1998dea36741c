import type { TrialSums } from '../../../ledger/books/trial-balance.ts';
import type { EvenkeelError } from '../error.ts';
import type { AccountsRequest, AccountTransfersRequest, TransferFilter } from '../reads/query.ts';

/**
 * The ledger's API as the gRPC services see it: packed events go in, and packed results come out in
 * the same order. Any server takes any request. No method blocks: `done` is called later, exactly
 * once, unless the request is cancelled first.
 */
export interface Gateway {
  /**
   * Creates accounts. `records` has RECORD_WORDS for each of at most EVENTS_PER_REQUEST_MAX
   * accounts, and the result has RESULT_WORDS for each.
   */
  createAccounts(records: Uint32Array, count: number, done: GatewayDone): RequestHandle;
  /**
   * Creates transfers. In `records` their remittance information follows the last record
   * (noted-records.ts). The result has RESULT_WORDS for each transfer, or
   * RESULT_WITH_BALANCES_WORDS if `balances`.
   *
   * Pass `progress` if the transfers are independent ones that were combined because they need the
   * same units (coalescing.ts). It reports results early, so that none waits for another's. A
   * transfer that would have to wait gets status 0, and must be sent again alone. If each came in
   * its own client message, `messages` is their number, which counts towards the gateway's load.
   */
  createTransfers(
    records: Uint32Array,
    count: number,
    balances: boolean,
    done: GatewayDone,
    progress?: EarlyResults,
    messages?: number,
  ): RequestHandle;
  /**
   * Whether independent transfers may be combined into one request if they only share the debit
   * account's unit. Otherwise they must share the credit account's unit too.
   */
  readonly coalescesByDebitUnit?: boolean;
  /**
   * Looks up accounts by id (4 words each). The result has the records of those found, in the order
   * of the ids. Linearizable in each unit. A `consistent` read is also a snapshot across units,
   * which shows only whole transfers and chains, and fails with `unavailable` after
   * READ_WAIT_MS_MAX.
   */
  lookupAccounts(
    ids: Uint32Array,
    count: number,
    done: GatewayDone,
    consistent?: boolean,
  ): RequestHandle;
  /**
   * Looks up transfers by id in all units. The result has the rows (TRANSFER_ROW_WORDS) of those
   * found, in the order of the ids. Linearizable in each unit, and a snapshot across units if
   * `consistent`. Given the transfers' records as they were `sent`, an ordinary read asks only the
   * units that could have booked them.
   */
  lookupTransfers(
    ids: Uint32Array,
    count: number,
    done: GatewayDone,
    consistent?: boolean,
    sent?: Uint32Array,
  ): RequestHandle;
  /**
   * Reads a page of an account's statement: its current record (RECORD_WORDS), then its transfers'
   * rows (TRANSFER_ROW_WORDS), each followed by BALANCES_WORDS if `balances`. The result is empty
   * if the account does not exist. Linearizable.
   */
  accountTransfers(query: AccountTransfersRequest, done: PageDone): RequestHandle;
  /**
   * Reads the first page of each queried account's statement, all from one snapshot across units.
   * Accounts that are sharded over all units are not allowed. Accounts that don't exist are left
   * out.
   */
  consistentStatements(
    queries: readonly AccountTransfersRequest[],
    done: StatementsDone,
  ): RequestHandle;
  /**
   * Reads an account's balances (BALANCE_WORDS) after everything booked up to `timestamp`, where 0n
   * means now. The result is empty if the account did not exist then. Linearizable.
   */
  accountBalance(accountId: Uint32Array, timestamp: bigint, done: GatewayDone): RequestHandle;
  /**
   * Reads a page of the account records that match the query, from all units or from the one that
   * it names. Linearizable.
   */
  queryAccounts(query: AccountsRequest, done: PageDone): RequestHandle;
  /**
   * Reads a page of the transfer rows (TRANSFER_ROW_WORDS) that match the query, from all units or
   * from the one that it names. Linearizable.
   */
  queryTransfers(query: TransferFilter, done: PageDone): RequestHandle;
  /**
   * Reads the remittance information (notes) of stored transfers. It checks no access rights,
   * because `rows` come from an earlier, authorized read. Fails with `unavailable` after
   * READ_WAIT_MS_MAX. Linearizable.
   */
  readNotes(rows: readonly Uint32Array[], done: NotesDone): RequestHandle;
  /**
   * Erases the notes (remittance data) of transfers. Reports a result for each id once the erasures
   * are committed.
   */
  eraseNotes(request: ErasureRequest, done: ErasureDone): RequestHandle;
  /**
   * Lists the cross-unit transfers in flight (between prepare and commit) that a unit has started,
   * oldest first, in rows of CROSSING_WORDS. Fails with `invalid_request` if there is no such unit.
   * Linearizable.
   */
  openCrossings(query: CrossingsQuery, done: GatewayDone): RequestHandle;
  /**
   * Sums all accounts at one consistent snapshot of all units, and reports whether they balance.
   * `epoch` is the number of an earlier snapshot, or 0 to take a new one. Fails with
   * `invalid_request` for a future number, and with `epoch_gone` for one that is no longer kept. A
   * `ledger` other than 0 must exist, and limits the result to that ledger.
   */
  trialBalance(epoch: number, done: TrialBalanceDone, ledger?: number): RequestHandle;
  /**
   * The backpressure signal: false while the gateway holds its maximum of unanswered requests or
   * bytes. Read no further requests until `onCapacity` calls back.
   */
  readonly hasCapacity: boolean;
  /** Calls back once, when a request has ended and the gateway has capacity again. */
  onCapacity(callback: () => void): void;
  /**
   * Paces large writes, so that small ones don't queue behind them: a request sends nothing more to
   * the units while it has `bytesMax` bytes in flight. Infinity turns pacing off.
   */
  limitParts(bytesMax: number): void;
}

/**
 * The methods of a gateway that read and write accounts and transfers, without those for remittance
 * information, operators' reports and backpressure.
 */
export type LedgerGateway = Omit<
  Gateway,
  | 'readNotes'
  | 'eraseNotes'
  | 'openCrossings'
  | 'trialBalance'
  | 'hasCapacity'
  | 'onCapacity'
  | 'limitParts'
>;

/** The page token of a first page, and the next page token after the last page. */
export const NO_TOKEN = new Uint8Array(0);

export interface CrossingsQuery {
  /** The unit whose outgoing cross-unit transfers are to be listed. Units are numbered from 1. */
  readonly unit: number;
  readonly minAgeMs: number;
  /** Maximum number of rows, at least 1. */
  readonly limit: number;
}

/**
 * One page of an account's statement: the account record and transfer rows, and the next page's
 * token.
 */
export interface StatementPage {
  readonly words: Uint32Array;
  readonly token: Uint8Array;
}

/**
 * The outcome of erasing one transfer's remittance information (note). The numbers match
 * ledger.proto.
 */
export const ErasureStatus = {
  erased: 1,
  alreadyErased: 2,
  noNote: 3,
  notFound: 4,
  archived: 5,
} as const;

export interface ErasureRequest {
  /**
   * The transfers whose remittance information is to be erased: 4 words for each id, and at most
   * ERASED_IDS_MAX ids.
   */
  readonly ids: Uint32Array;
  /**
   * Whether the caller may erase remittance information in a ledger. Transfers of other ledgers
   * count as not found.
   */
  readonly isAllowed: (ledger: number) => boolean;
  /** If true, nothing is erased, and the results report what would be. */
  readonly isDryRun: boolean;
}

export interface ErasureResult {
  readonly status: (typeof ErasureStatus)[keyof typeof ErasureStatus];
  /**
   * The ledgers in which remittance information was found for the transfer id. There can be
   * several, because different units may each have booked a transfer with the id.
   */
  readonly ledgers: readonly number[];
}

export type ErasureDone = Callback<readonly ErasureResult[]>;

/**
 * For each transfer of a read's result, its packed remittance information (note), or else its
 * pending transfer's, or null if there is none.
 */
export type RowNotes = readonly (Uint32Array | null)[];
export type NotesDone = Callback<RowNotes>;

/**
 * The completion callback of a gateway request. With an error, the answer is usually empty or null.
 */
export type Callback<Answer> = (error: EvenkeelError | null, answer: Answer) => void;
export type TrialBalanceDone = Callback<TrialSums | null>;
export type GatewayDone = Callback<Uint32Array>;
/**
 * For a request that combines independent transfers, reports the indexes of those that have ended
 * before the rest. `results` is laid out for the whole request. The request's final outcome, even
 * an error, does not apply to them.
 */
export type EarlyResults = (ended: readonly number[], results: Uint32Array) => void;
export type StatementsDone = Callback<readonly StatementPage[]>;
/**
 * The completion callback of a paged read. `nextPageToken` requests the next page, and is empty
 * after the last one.
 */
export type PageDone = (
  error: EvenkeelError | null,
  words: Uint32Array,
  nextPageToken: Uint8Array,
) => void;

/**
 * Cancels a request whose answer is no longer wanted. A write that was already proposed may still
 * take effect, so its outcome is unknown.
 */
export interface RequestHandle {
  cancel(): void;
}

/** Returns a handle that cancels all of `handles`, including those that are added later. */
export function handleOfAll(handles: readonly RequestHandle[]): RequestHandle {
  return {
    cancel: () => {
      for (const handle of handles) handle.cancel();
    },
  };
}
