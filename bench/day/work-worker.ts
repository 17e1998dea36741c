import { parentPort, workerData } from 'node:worker_threads';
import { Institution, WorkPace, workDays } from '../../bank/index.ts';
import { EvenkeelClient } from '../../client/index.ts';
import { giveWayToServers } from '../../server/system/priority.ts';
import type { WorkData, WorkNews } from './work.ts';

const { addresses, ledger, rates } = workerData as WorkData;
const institution = await Institution.load(new EvenkeelClient({ addresses }), ledger);
const tell = (news: WorkNews) => parentPort!.postMessage(news);

/** Each day has a pace of its own, as each command has. An older one would have time to make up. */
async function work(): Promise<void> {
  const onLoans = (_: unknown, loans: number) => tell({ loans, isDone: false });
  const days = await Array.fromAsync(workDays(institution, onLoans, new WorkPace(rates)));
  tell({ loans: days.at(-1)?.loans ?? 0, isDone: true });
}

giveWayToServers();
// A rejection ends the thread, and its owner hears the error.
parentPort!.on('message', () => void work());
