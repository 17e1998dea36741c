/**
 * The timing and outcome of every request of a run, from which the report's metrics are computed.
 * It is columnar, with one element per request in each array, because a minute at 10,000 per second
 * is 600,000 requests.
 */
export interface RequestLog {
  readonly count: number;
  /** When each request fell due, in ms from the start of the load. Ascending. */
  readonly dueMs: Float64Array;
  /** When each request got its final response or was given up, in ms. NaN if neither happened. */
  readonly answeredMs: Float64Array;
  /** The unit of each request's debit account, or of the account that it read. */
  readonly unit: Uint16Array;
  /**
   * Index of the zone of each request's client. In the built-in topologies the order is hz1, hz2,
   * sh1.
   */
  readonly zone: Uint8Array;
  /** Number of the client that sent each request. Client numbers rotate through the zones. */
  readonly client: Uint16Array;
  /** How often each request was resent, not counting the first attempt. */
  readonly retries: Uint8Array;
  /** When each request was first sent over a connection, in ms. NaN if it never was. */
  readonly sentMs: Float64Array;
  /** When each request was sent for the second time, in ms. NaN if it never was. */
  readonly sentAgainMs: Float64Array;
  /** Number of transfers in each request: 0 for a read, and more than 1 for a chain. */
  readonly transfers: Uint8Array;
  readonly outcome: Uint8Array;
}

/** How a request ended, as its client sees it. */
export const Outcome = {
  /** No final response yet, or none by the end of the run. */
  open: 0,
  /** Success: the write is booked, or the read returned its result. */
  ok: 1,
  /** The ledger's rules refused the request, which is a normal business result. */
  refused: 2,
  /** The client gave up, and does not know whether the request was applied. */
  failed: 3,
  /** The client gave up, and knows that the request was not applied. */
  unapplied: 4,
} as const;

/** Whether the ledger answered a request, by accepting or refusing it. */
export function isServed({ outcome }: Pick<RequestLog, 'outcome'>, row: number): boolean {
  return outcome[row] === Outcome.ok || outcome[row] === Outcome.refused;
}
