/**
 * The log has a column for each fact and a row for each request: a minute at 10,000 a second is
 * 600,000 rows.
 */
export interface RequestLog {
  readonly count: number;
  /** Requests ascend by the time at which they fell due. */
  readonly dueMs: Float64Array;
  /**
   * The time is that of the final answer, or that at which the client gave up; NaN means neither.
   */
  readonly answeredMs: Float64Array;
  /** The unit is that of the debit account, or of what was read. */
  readonly unit: Uint16Array;
  /** Zones are numbered hz1, hz2, sh1. */
  readonly zone: Uint8Array;
  /** Clients are numbered as clients.ts says. */
  readonly client: Uint16Array;
  /** The first try is no retry. */
  readonly retries: Uint8Array;
  /** The client had a connection and sent the request then. NaN means that it never did. */
  readonly sentMs: Float64Array;
  /** The request was sent for the second time then. NaN means that it never was. */
  readonly sentAgainMs: Float64Array;
  /** A read has 0 transfers, and a chain more than 1. */
  readonly transfers: Uint8Array;
  readonly outcome: Uint8Array;
}

export const Outcome = {
  /** The request had no final answer when the run ended. */
  open: 0,
  /** The transfer is booked, or the account was read. */
  ok: 1,
  /** The ledger's rules refused the request, as its client had to expect. */
  refused: 2,
  /** The client gave up on an error, and the request may have been done. */
  failed: 3,
  /** The client gave up, and knows that nothing was done. */
  undone: 4,
} as const;
