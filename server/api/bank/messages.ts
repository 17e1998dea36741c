/** The logic thread has checked that the caller may make this call of the service Bank. */
export interface BankJob {
  /** The name of the rpc, such as `Repay`. */
  readonly method: string;
  readonly request: Uint8Array;
  /** The call concerns only these ledgers, or all if one of them is ALL_LEDGERS. */
  readonly ledgers: readonly number[];
}

/** The result is the encoded response, or the number of the failure that has ended the job. */
export type BankResult = Uint8Array | number;

/** The job makes this call, such as `Ledger/LookupAccounts`, for its caller. */
export interface LedgerCall {
  readonly method: string;
  readonly request: Uint8Array;
}

/** The logic thread keeps the whole status under `number`, with its trailers. */
export interface LedgerFailure {
  readonly number: number;
  readonly code: number;
  readonly details: string;
  /** The bank reads around a horizon. */
  readonly horizon?: bigint;
}

export type LedgerAnswer = Uint8Array | LedgerFailure;
