import { parentPort, workerData } from 'node:worker_threads';
import { Institution, WorkPace, workDays } from '../../bank/index.ts';
import { EvenkeelClient } from '../../client/index.ts';
import { giveWayToServers } from '../../server/system/priority.ts';
import type { WorkData, WorkProgress } from './work.ts';

const { addresses, ledger, rates } = workerData as WorkData;
const institution = await Institution.load(new EvenkeelClient({ addresses }), ledger);
const post = (progress: WorkProgress) => parentPort!.postMessage(progress);

/**
 * Does the outstanding end-of-day work, and posts its progress. Uses a new rate limiter each time,
 * as a command would, because an old one would allow a burst for the idle time.
 */
async function work(): Promise<void> {
  const onLoans = (_: unknown, loans: number) => post({ loans, isDone: false });
  const days = await Array.fromAsync(workDays(institution, onLoans, new WorkPace(rates)));
  post({ loans: days.at(-1)?.loans ?? 0, isDone: true });
}

giveWayToServers();
// A rejection ends the thread, and its parent receives the error.
parentPort!.on('message', () => void work());
