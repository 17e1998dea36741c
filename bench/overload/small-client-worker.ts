import { parentPort, workerData } from 'node:worker_threads';
import { ClientError, EvenkeelClient } from '../../client/index.ts';
import { BenchAccounts } from '../accounts.ts';
import { openLoop } from '../open-loop.ts';
import type { Asked, SmallClientTask } from './small-client.ts';

const { addresses, accounts, perSecond, looksUp = false } = workerData as SmallClientTask;
const client = new EvenkeelClient({ addresses });
const among = await BenchAccounts.known(client, accounts);
const all: Asked[] = [];
const stopping = new AbortController();
parentPort!.once('message', () => stopping.abort());

async function transfer(): Promise<string | null> {
  const { ok, status } = await client.transfer(among.transfer(0.1));
  return ok ? null : status;
}

async function lookUp(): Promise<string | null> {
  const found = await client.lookupAccounts([among.transfer(0).debitAccountId!]);
  return found.length === 1 ? null : 'account_not_found';
}

async function ask(kind: Asked['kind'], dueMs: number): Promise<void> {
  const failure = await (kind === 'lookup' ? lookUp() : transfer()).catch((error: unknown) =>
    error instanceof ClientError ? error.code : String(error),
  );
  const tookMs = performance.now() - dueMs;
  // Other threads have other times of origin, and compare when this was due with their own clock.
  all.push({ kind, dueMs: performance.timeOrigin + dueMs, tookMs, failure });
}

const answers: Promise<void>[] = [];
await openLoop(
  looksUp ? 2 * perSecond : perSecond,
  { signal: stopping.signal },
  (number, dueMs) => {
    answers.push(ask(looksUp && number % 2 === 1 ? 'lookup' : 'transfer', dueMs));
  },
);
await Promise.all(answers);
client.close();
parentPort!.postMessage(all);
