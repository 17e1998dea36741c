import { setPriority } from 'node:os';
import { parentPort, receiveMessageOnPort, workerData } from 'node:worker_threads';
import type { BundlePart } from '../../../ledger/audit/bundle/request.ts';
import { EvenkeelError } from '../../core/error.ts';
import type { CorruptionReport } from '../log/corruption.ts';
import type {
  ExportHost,
  ExportTask,
  ExportThreadData,
  FromExport,
  HostReply,
  ToExport,
} from './export-thread.ts';

/** The export thread. It runs one export at a time, and produces a chunk on each request. */
const port = parentPort!;
const { replied, unwanted, isBrief } = workerData as ExportThreadData;

/**
 * Linux nice value of the export thread (19 is the lowest priority), so that it mostly uses CPU
 * time that transfers leave.
 */
const NICENESS = 15;

if (process.platform === 'linux' && !isBrief) setPriority(NICENESS);

// Loading these modules takes longer than a small export, so the priority is lowered first.
const { exportBundle } = await import('./bundle.ts');
const { exportCut } = await import('./cut.ts');
const { requestRemote, withFailover, encodeResponse } = await import('./holders.ts');
const { openEpochs } = await import('./open-logs.ts');
const { requestLocal, reportCorruption } = await import('./local-replica.ts');
const { EPOCHS_LOG } = await import('../log/store.ts');
const { inChunks } = await import('./chunks.ts');
const { decodeRequest, tapChunks, toJson, collect } = await import('./unit-requests.ts');

const isWanted = (): boolean => Atomics.load(unwanted, 0) === 0;

/**
 * Throws if the export was cancelled. Cancellation is cooperative, because terminating a thread
 * inside SQLite can abort the process.
 */
function assertWanted(): void {
  if (!isWanted()) throw new Error('the caller has left');
}

/**
 * Calls a service of the main thread synchronously. Blocking is fine, because this thread has
 * nothing else to do.
 */
function host<Name extends keyof ExportHost>(name: Name, ...values: Parameters<ExportHost[Name]>) {
  assertWanted();
  Atomics.store(replied, 0, 0);
  post({ name, values });
  Atomics.wait(replied, 0, 0);
  const reply = receiveMessageOnPort(port)!.message as HostReply;
  if ('problem' in reply) throw new EvenkeelError('unavailable', reply.problem);
  return reply.value as Awaited<ReturnType<ExportHost[Name]>>;
}

const server = {
  assertWanted,
  found: (finding: CorruptionReport) => host('found', finding),
  pause: (ms: number) => host('pause', ms),
  crossings: (unit: number, epoch: number) => host('crossings', unit, epoch),
};

function* chunksFrom(holder: number, unit: number, request: Uint8Array): Generator<BundlePart> {
  host('send', holder, unit, request);
  for (let chunk = host('receive'); chunk !== null; chunk = host('receive')) yield chunk;
}

function* partsOf(task: ExportTask): Generator<BundlePart> {
  const { place } = task;
  if ('unitRequest' in task) {
    const request = decodeRequest(task.unitRequest);
    return yield* encodeResponse(requestLocal(place, task.unit, request, server));
  }
  const ask = withFailover({
    of: (unit) => host('holders', unit),
    request: (holder, unit, request) =>
      holder === task.self
        ? requestLocal(place, unit, request, server)
        : requestRemote(request, (bytes) => chunksFrom(holder, unit, bytes)),
    pause: server.pause,
  });
  if ('headsAt' in task) {
    const request = { kind: 'head', epoch: task.headsAt } as const;
    const heads = Array.from({ length: place.units }, (_, i) => collect(ask(i + 1, request))[0]);
    return yield { path: 'heads', bytes: Buffer.from(toJson(heads)) };
  }
  let epochs: ReturnType<typeof openEpochs> | undefined;
  try {
    epochs = openEpochs(place);
    const logs = { ...epochs, ask };
    yield* 'cut' in task
      ? exportCut(logs, task.cut)
      : exportBundle(
          { ...logs, hasOlderReplicas: task.hasOlderReplicas },
          task.request,
          task.sealed,
        );
  } catch (error) {
    // Other servers' refusals come with their codes, and say nothing about this server's files.
    if (epochs !== undefined && error instanceof EvenkeelError) throw error;
    throw reportCorruption(error as Error, EPOCHS_LOG, server);
  } finally {
    epochs?.close();
  }
}

let chunks: Generator<BundlePart> | null = null;

port.on('message', (message: ToExport) => {
  if (message === 'close') process.exit(0);
  if (message === 'next') return post(next());
  chunks?.return(undefined);
  chunks = message && inChunks(tapChunks(partsOf(message), assertWanted));
});

function next(): FromExport {
  try {
    const { value, done } = chunks!.next();
    return { chunk: done === true ? null : value };
  } catch (error) {
    if (!isWanted()) return { chunk: null };
    const { code = 'export_failed', message } = error as Error & { code?: string };
    return { code, message };
  }
}

function post(message: FromExport): void {
  port.postMessage(message);
}
