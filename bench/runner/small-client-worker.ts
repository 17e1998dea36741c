import { workerData } from 'node:worker_threads';
import { EvenkeelClient } from '../../client/index.ts';
import { RefusedError } from '../accounts.ts';
import { book, drawTransfer, reuseLoad } from './load.ts';
import type { SmallClientTask } from './small-client.ts';
import { runLoadThread } from './thread.ts';

const task = workerData as SmallClientTask;
const client = new EvenkeelClient({ addresses: task.addresses });
const load = await reuseLoad([client], { accounts: task.accounts, batch: 1 });

async function lookUp(): Promise<void> {
  const found = await client.lookupAccounts([drawTransfer(load).debitAccountId!]);
  if (found.length !== 1) throw new RefusedError('account_not_found');
}

await runLoadThread(task.perSecond, (number) =>
  task.looksUp && number % 2 === 1 ? lookUp() : book(load, number),
);
client.close();
