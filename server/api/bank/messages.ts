/** A call of the Bank service, passed to the worker thread after the caller was authorized. */
export interface BankJob {
  /** The name of the RPC, such as `Repay`. */
  readonly method: string;
  readonly request: Uint8Array;
  /** The ledgers that the call is limited to, or all if the list contains `ALL_LEDGERS`. */
  readonly ledgers: readonly number[];
}

/**
 * What the worker thread returns for a call of the Bank service: the encoded response or, if a
 * failed ledger call ended it, the id under which the main thread keeps that call's gRPC status.
 */
export type BankResult = Uint8Array | number;

/**
 * An RPC, such as `Ledger/LookupAccounts`, that a Bank job asks the server to run on behalf of its
 * caller.
 */
export interface LedgerCall {
  readonly method: string;
  readonly request: Uint8Array;
}

/**
 * A failed ledger call, as reported to the worker thread. The main (logic) thread keeps the full
 * gRPC status, with its trailers, under `number`.
 */
export interface LedgerFailure {
  readonly number: number;
  readonly code: number;
  readonly details: string;
  /**
   * The archive horizon's timestamp, if the call failed on archived data. The bank uses it to retry
   * with another query.
   */
  readonly horizon?: bigint;
}

export type LedgerAnswer = Uint8Array | LedgerFailure;
