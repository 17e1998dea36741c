import { setTimeout as sleep } from 'node:timers/promises';
import type { EvenkeelClient } from '../../../client/index.ts';
import { FailedError } from '../../terminal/exit.ts';
import { ProgressLine } from '../../terminal/progress.ts';
import type { BookRow } from '../book/book.ts';
import { bookThrough, openAccounts } from './open.ts';
import type { ReplayRate } from './pacer.ts';
import { type PriorState, readPriorState } from './prior-state.ts';
import { replayBook } from './replay-book.ts';
import { checkReplay, type ReplayVerdict } from './verdict.ts';
import { ThroughputLog } from './window.ts';

/** Maximum number of changed rows that an error lists. The rest are only counted. */
const LISTED_MAX = 20;

export interface RunBookOptions {
  /** Clients among which the customers are distributed. */
  readonly clients: readonly EvenkeelClient[];
  readonly rows: readonly BookRow[];
  readonly rate: ReplayRate;
  readonly signal: AbortSignal;
}

export interface BookRun extends ReplayVerdict {
  readonly rows: number;
  /** Number of rows that were sent but got no response, and so may or may not be booked. */
  readonly unanswered: number;
  /** The transaction_ids that are booked more than once. */
  readonly twice: readonly number[];
  readonly perSecond: number;
  /** The error that kept some rows from being booked, or null if all are. */
  readonly failure: unknown;
  readonly ok: boolean;
}

/**
 * Books the rows of a transaction file (book) that are not booked yet, and checks the balances.
 * Never rejects: if the run ends early, the result says how far it got.
 */
export async function runBook({ clients, rows, rate, signal }: RunBookOptions): Promise<BookRun> {
  const progress = new ProgressLine();
  const returned = new Map<number, bigint>();
  let before: PriorState = { booked: new Map(), balances: new Map() };
  let unanswered = 0;
  let perSecond = 0;
  let failure: unknown = null;
  try {
    progress.step('looking for what is booked already');
    before = await readPriorState(clients, rows, signal, (looked) =>
      progress.update(`looked for ${looked} of ${rows.length} rows`),
    );
    refuseChanged(rows, before);
    const missing = rows.filter((row) => !before.booked.has(row.transactionId));
    progress.step('opening accounts');
    await openAccounts(clients[0]!, missing);
    progress.step(`booking ${missing.length} rows`);
    const clock = { nowMs: () => performance.now(), sleep: (ms: number) => sleep(ms) };
    const startMs = clock.nowMs();
    const result = await replayBook({
      rows: missing,
      rate,
      clock,
      log: new ThroughputLog(),
      book: bookThrough(clients),
      signal,
      onAnswered: (answered) => progress.update(`booked ${answered} of ${missing.length} rows`),
    });
    missing.forEach((row, i) => {
      const balance = result.balances[i];
      if (balance !== undefined) returned.set(row.transactionId, balance);
    });
    perSecond = Math.round((returned.size * 1_000) / (clock.nowMs() - startMs));
    ({ unanswered, failure } = result);
    if (failure === null) progress.done();
  } catch (error) {
    failure = signal.aborted ? signal.reason : error;
  } finally {
    progress.stop();
  }
  const verdict = checkReplay(rows, before, returned);
  return {
    ...verdict,
    rows: rows.length,
    unanswered,
    twice: [...before.booked].filter(([, { times }]) => times > 1).map(([id]) => id),
    perSecond,
    failure,
    ok: failure === null && verdict.wrong === null,
  };
}

function refuseChanged(rows: readonly BookRow[], { booked }: PriorState): void {
  const changed = rows.flatMap(({ line, transactionId }) => {
    const changes = booked.get(transactionId)?.changes ?? [];
    const what = `line ${line}: transaction ${transactionId} is booked already, with different values`;
    return changes.length === 0 ? [] : [`${what}: ${changes.join('; ')}`];
  });
  if (changed.length === 0) return;
  const more = changed.length > LISTED_MAX ? [`and ${changed.length - LISTED_MAX} more`] : [];
  throw new FailedError(
    ['this run booked nothing:', ...changed.slice(0, LISTED_MAX), ...more].join('\n  '),
  );
}
