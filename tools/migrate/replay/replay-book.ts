import { ClientError } from '../../../client/index.ts';
import { FailedError } from '../../terminal/exit.ts';
import type { BookRow } from '../book/book.ts';
import { customerBalance } from './balances.ts';
import { type PacerClock, pace, type ReplayRate } from './pacer.ts';
import { type PlannedTransfer, planTransfer } from './plan.ts';
import type { ThroughputLog } from './window.ts';

/** The ledger's result for one row, with the customer's balances after it. */
export interface RowResult {
  readonly status: string;
  readonly customer: { readonly creditsPosted: bigint; readonly debitsPosted: bigint } | undefined;
}

/** Books the transfer for one row. Resolves only with a final result. */
export type BookRowTransfer = (transfer: PlannedTransfer, row: BookRow) => Promise<RowResult>;

export interface ReplayOptions {
  readonly rows: readonly BookRow[];
  readonly rate: ReplayRate;
  readonly clock: PacerClock;
  readonly log: ThroughputLog;
  readonly book: BookRowTransfer;
  /** Stops the replay. Nothing more is sent, but the responses to rows in flight are awaited. */
  readonly signal: AbortSignal;
  /** Called after each booked row with the number booked so far. */
  onAnswered?(answered: number): void;
}

export interface ReplayResult {
  /**
   * For each row, the customer's balance that the ledger returned, or undefined if the row is not
   * known to be booked.
   */
  readonly balances: readonly (bigint | undefined)[];
  /** Ids of the transfers that the ledger acknowledged. */
  readonly acknowledged: readonly bigint[];
  /** Number of rows that were sent but got no response, and so may or may not be booked. */
  readonly unanswered: number;
  /** The error that kept some rows from being booked, or null if all are. */
  readonly failure: unknown;
}

/**
 * Client error codes which mean that the request had no effect: it was never sent, or was refused
 * as a whole.
 */
const NOT_DONE = ['disk_full', 'unavailable', 'invalid_argument', 'failed_precondition'];

/**
 * Books `rows` in order at the given rate, as an open-loop load.
 *
 * Each customer has at most one row in flight, so that the balance in each response belongs to that
 * row. The first row that can't be booked ends the replay.
 */
export async function replayBook(options: ReplayOptions): Promise<ReplayResult> {
  const { rows, log, clock, signal } = options;
  const balances = new Array<bigint | undefined>(rows.length).fill(undefined);
  const acknowledged: bigint[] = [];
  const queues = new Map<number, number[]>();
  const working = new Set<Promise<void>>();
  let unanswered = 0;
  let failure: unknown = null;
  const isOver = () => failure !== null || signal.aborted;

  const bookOne = async (index: number): Promise<void> => {
    const row = rows[index]!;
    const transfer = planTransfer(row);
    unanswered += 1;
    let result: RowResult;
    try {
      result = await options.book(transfer, row);
    } catch (error) {
      if (error instanceof ClientError && NOT_DONE.includes(error.code)) unanswered -= 1;
      throw error;
    }
    unanswered -= 1;
    const { status, customer } = result;
    if (status !== 'created' && status !== 'exists') {
      throw new FailedError(
        `line ${row.line}: the ledger refused transaction ${row.transactionId}: ${status}`,
      );
    }
    acknowledged.push(transfer.id);
    if (customer === undefined) {
      throw new FailedError(`line ${row.line}: the result came without the customer's balances`);
    }
    balances[index] = customerBalance(customer);
    log.answered(clock.nowMs(), 1);
    options.onAnswered?.(acknowledged.length);
  };

  /** Books one customer's queued rows in order, including those that become due meanwhile. */
  const bookQueue = async (queue: number[]): Promise<void> => {
    try {
      while (queue.length > 0 && !isOver()) {
        await bookOne(queue[0]!);
        queue.shift();
      }
    } catch (error) {
      failure ??= signal.aborted ? signal.reason : error;
    }
  };

  const release = (index: number): void => {
    const customer = rows[index]!.accountId;
    const queue = queues.get(customer) ?? [];
    queues.set(customer, queue);
    queue.push(index);
    if (queue.length > 1) return;
    const work = bookQueue(queue).finally(() => working.delete(work));
    working.add(work);
  };

  let next = 0;
  for await (const due of pace(rows.length, options.rate, clock)) {
    if (isOver()) break;
    log.sent(clock.nowMs(), due);
    for (const end = next + due; next < end; next += 1) release(next);
  }
  await Promise.all(working);
  if (failure === null && acknowledged.length < rows.length) failure = signal.reason;
  return { balances, acknowledged, unanswered, failure };
}
