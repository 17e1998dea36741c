import type { EvenkeelClient } from '../client/index.ts';
import type { BenchAccounts } from './accounts.ts';
import { openLoop } from './open-loop.ts';

export interface LoadOptions {
  readonly clients: readonly EvenkeelClient[];
  readonly accounts: BenchAccounts;
  /** How many transfers a request has; 1 stands for single-transfer messages on streams. */
  readonly batch: number;
  readonly crossings: number;
  readonly seconds: number;
}

/** This many requests over all clients are unanswered while the most is asked for. */
const IN_FLIGHT_SINGLE = 6_000;
const IN_FLIGHT_BATCHES = 12;

export interface LoadResult {
  readonly answered: number;
  readonly seconds: number;
}

/** Books as much as the servers take: every answer is followed by the next request. */
export async function loadFully(
  options: LoadOptions,
  inFlight = options.batch === 1 ? IN_FLIGHT_SINGLE : IN_FLIGHT_BATCHES,
): Promise<LoadResult> {
  const { clients, seconds } = options;
  const startMs = performance.now();
  const endMs = startMs + seconds * 1_000;
  let answered = 0;
  const worker = async (client: EvenkeelClient): Promise<void> => {
    while (performance.now() < endMs) {
      const count = await book(client, options);
      answered += count; // The sum must not be read before the await, for others count meanwhile.
    }
  };
  await Promise.all(
    Array.from({ length: inFlight }, (_, i) => worker(clients[i % clients.length]!)),
  );
  return { answered, seconds: (performance.now() - startMs) / 1_000 };
}

/** Books so many transfers, as fast as the servers take them. */
export async function loadCount(options: LoadOptions, count: number): Promise<void> {
  let left = count;
  const worker = async (client: EvenkeelClient): Promise<void> => {
    while (left > 0) {
      const batch = Math.min(options.batch, left);
      left -= batch;
      await book(client, { ...options, batch });
    }
  };
  const { clients } = options;
  const workers = Array.from({ length: IN_FLIGHT_BATCHES }, (_, i) => clients[i % clients.length]!);
  await Promise.all(workers.map(worker));
}

/** Books at a rate, whatever the servers take. Gives latencies as `sendAtRate` does. */
export function loadAtRate(options: LoadOptions, perSecond: number): Promise<number[]> {
  const { clients, batch, seconds } = options;
  return sendAtRate(perSecond / batch, seconds, (number) =>
    book(clients[number % clients.length]!, options),
  );
}

/**
 * Sends requests when they fall due, answered or not. Gives the latencies in ascending order, ms,
 * each from the time its request was due.
 */
export async function sendAtRate(
  perSecond: number,
  seconds: number,
  send: (number: number) => Promise<unknown>,
): Promise<number[]> {
  const latencies: number[] = [];
  const answers: Promise<void>[] = [];
  const failing = new AbortController();
  const end = { count: Math.floor(perSecond * seconds), signal: failing.signal };
  await openLoop(perSecond, end, (number, dueMs) => {
    const answer = send(number).then(() => {
      latencies.push(performance.now() - dueMs);
    });
    answers.push(answer);
    answer.catch(() => failing.abort()); // The wait for all answers throws the error.
  });
  await Promise.all(answers);
  return latencies.sort((a, b) => a - b);
}

/** Books one request, and gives the number of its transfers. */
async function book(client: EvenkeelClient, options: LoadOptions): Promise<number> {
  const { accounts, batch, crossings } = options;
  if (batch === 1) {
    const result = await client.transfer(accounts.transfer(crossings));
    if (!result.ok) throw new Error(`a transfer was refused: ${result.status}`);
    return 1;
  }
  const transfers = Array.from({ length: batch }, () => accounts.transfer(crossings));
  const results = await client.createTransfers(transfers);
  const refused = results.find((result) => !result.ok);
  if (refused !== undefined) throw new Error(`a transfer was refused: ${refused.status}`);
  return batch;
}
