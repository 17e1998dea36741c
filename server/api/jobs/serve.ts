import { parentPort } from 'node:worker_threads';
import { EvenkeelError } from '../../core/error.ts';
import { PendingRequests } from '../../system/pending-requests.ts';
import { FairScheduler } from './fair-scheduler.ts';
import type { FromWorker, ToWorker } from './messages.ts';

/**
 * Sends a request from a job to the main thread. Rejects with `unavailable` once the job has ended
 * or is cancelled.
 */
export type AskMain<Request, Response> = (request: Request) => Promise<Response>;

export type JobHandler = (input: never, ask: AskMain<unknown, never>) => unknown;

/**
 * The worker side of a `JobThread`: runs the jobs that it sends. The handler for each kind of job
 * is loaded on first use.
 */
export function serveJobs(loaders: Readonly<Record<string, () => Promise<JobHandler>>>): void {
  const port = parentPort!;
  const handlers = new Map<string, Promise<JobHandler>>();
  const running = new Map<number, PendingRequests>();
  const scheduler = new FairScheduler();

  const send = (message: FromWorker) => port.postMessage(message);
  const end = (job: number) => {
    running.get(job)?.rejectAll(ended());
    running.delete(job);
  };
  const ask = async (job: number, caller: string, request: unknown) => {
    const requests = running.get(job);
    if (requests === undefined) throw ended();
    const response = await requests.add((id) => send({ type: 'request', job, id, request }));
    await scheduler.take(caller);
    return response as never;
  };
  const run = async (job: number, caller: string, kind: string, input: unknown) => {
    running.set(job, new PendingRequests());
    try {
      if (!handlers.has(kind)) handlers.set(kind, loaders[kind]!());
      const handle = await handlers.get(kind)!;
      await scheduler.take(caller);
      if (!running.has(job)) return;
      const result = await handle(input as never, (one) => ask(job, caller, one));
      send({ type: 'done', job, result });
    } catch (error) {
      if (!(error instanceof EvenkeelError))
        send({ type: 'failed', job, code: null, text: String(error) });
      else send({ type: 'failed', job, code: error.code, text: error.message });
    } finally {
      end(job);
    }
  };

  port.on('message', (message: ToWorker) => {
    if (message.type === 'run') void run(message.job, message.caller, message.kind, message.input);
    else if (message.type === 'cancel') end(message.job);
    else running.get(message.job)?.take(message.id)?.resolve(message.response);
  });
}

function ended(): EvenkeelError {
  return new EvenkeelError('unavailable', 'a call that this one waited for has ended; ask again');
}
