import { setPriority } from 'node:os';
import { parentPort, workerData } from 'node:worker_threads';
import type { ExportTask, FromExport, ToExport } from './export-thread.ts';

/** Makes one export, a piece each time it is asked for one. */
const port = parentPort!;

/**
 * Linux gives threads priorities from -20 to 19, where 19 is the lowest. An export takes only the
 * processor time that transfers leave.
 */
const NICENESS = 15;

if (process.platform === 'linux') setPriority(NICENESS);

// Loading these takes longer than a small export does, so it comes after the priority is lowered.
const { exportBundle } = await import('./bundle.ts');
const { exportCut } = await import('./cut.ts');
const { openLogs } = await import('./open-logs.ts');
const { inPieces } = await import('./pieces.ts');

function* piecesOf(task: ExportTask) {
  const logs = openLogs(task.place);
  try {
    yield* inPieces('cut' in task ? exportCut(logs, task.cut) : exportBundle(logs, task.request));
  } finally {
    logs.close();
  }
}

const pieces = piecesOf(workerData as ExportTask);

port.on('message', (message: ToExport) => {
  if (message === 'close') process.exit(0);
  post(next());
});

function next(): FromExport {
  try {
    const { value, done } = pieces.next();
    return { piece: done === true ? null : value };
  } catch (error) {
    const { code = 'export_failed', message } = error as Error & { code?: string };
    return { code, message };
  }
}

function post(message: FromExport): void {
  port.postMessage(message);
}
