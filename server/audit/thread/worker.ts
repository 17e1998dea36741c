import { parentPort, workerData } from 'node:worker_threads';
import { AuditReader } from '../../books/read/audit-reader.ts';
import type { FeedCommit } from '../../books/storage/commit-feed.ts';
import { Cpu } from '../../system/cpu.ts';
import { workInBackground } from '../../system/priority.ts';
import { blamingBooks } from '../log/corruption.ts';
import { Auditor } from './auditor.ts';
import type { AuditRpc, AuditTask, FromAudit, ToAudit } from './messages.ts';

/** The audit thread of a server. It serves the main thread's requests between steps of its work. */
const port = parentPort!;
/**
 * Polling interval for deferred work and progress reports. IDLE_MS applies when nothing is waiting.
 */
const PROGRESS_MS = 100;
const IDLE_MS = 2_000;

workInBackground();

const cpu = new Cpu();
const task = workerData as AuditTask;
const auditor = new Auditor(task, {
  openBooks: (file) => blamingBooks(file, new AuditReader(file)),
  found: (finding, generation) => post({ kind: 'found', finding, generation }),
  nowMs: () => Date.now(),
  isCrowded: () => cpu.isContended(performance.now()),
  log: (level, text) => post({ kind: 'log', level, text }),
});
const { notary } = auditor;

const handlers: { [Name in keyof AuditRpc]: (about: never) => unknown } = {
  hold: (logs: Parameters<AuditRpc['hold']>[0]) => {
    workOn();
    return auditor.hold(logs);
  },
  booksChanged: (books: Parameters<AuditRpc['booksChanged']>[0]) => auditor.booksChanged(books),
  found: (finding: Parameters<AuditRpc['found']>[0]) => auditor.found(finding),
  outvoted: (log: number) => auditor.outvoted(log),
  heads: (logs: Parameters<AuditRpc['heads']>[0]) => notary.heads(logs),
  cosign: (heads: Parameters<AuditRpc['cosign']>[0]) => notary.cosign(heads),
  sign: (items: Parameters<AuditRpc['sign']>[0]) => notary.sign(items),
  keep: (notes: Parameters<AuditRpc['keep']>[0]) => notary.keep(notes),
  checkpoint: (log: number) => notary.checkpoint(log),
  covers: ({ epoch, units }: Parameters<AuditRpc['covers']>[0]) => auditor.covers(epoch, units),
  lackingEpochs: (isBehind: boolean) => auditor.lackingEpochs(isBehind),
  knownHeads: (epochs: readonly number[]) => auditor.knownHeads(epochs),
  takeHeads: (heard: Parameters<AuditRpc['takeHeads']>[0]) => {
    workOn();
    return auditor.takeHeads(heard);
  },
  pages: () => auditor.pages,
  keys: () => auditor.signatures.view(),
  nextKeys: () => auditor.nextKeys(),
};

let isWorking = false;
let reported = '';
let timer: NodeJS.Timeout | undefined;

port.on('message', (message: ToAudit) => {
  if (message.kind === 'news') {
    auditor.notify(message.units);
    workOn();
  } else if (message.kind === 'ask') {
    void handle(message);
  } else {
    auditor.close();
    process.exit(0);
  }
});
task.feed.port.on('message', (commit: FeedCommit) => {
  auditor.committed(commit);
  workOn();
});
workOn();

function workOn(): void {
  if (isWorking) return;
  isWorking = true;
  pollEvery(PROGRESS_MS);
  const slice = (): void => {
    isWorking = auditor.work();
    if (isWorking) setImmediate(slice);
    else {
      reportProgress();
      pollEvery(auditor.hasWaiting ? PROGRESS_MS : IDLE_MS);
    }
  };
  setImmediate(slice);
}

/** Sets the polling interval. Polling retries failed steps, and continues a paced seal. */
function pollEvery(ms: number): void {
  clearInterval(timer);
  timer = setInterval(() => {
    workOn();
    reportProgress();
  }, ms);
}

function reportProgress(): void {
  const logs = auditor.progress;
  const text = JSON.stringify(logs);
  if (text === reported) return;
  reported = text;
  post({ kind: 'progress', logs });
}

async function handle({ id, name, about }: ToAudit & { kind: 'ask' }): Promise<void> {
  try {
    post({ kind: 'answer', id, answer: await handlers[name](about as never) });
  } catch (error) {
    const { code, message } = error as Error & { code?: unknown };
    post({ kind: 'failed', id, code: String(code), message });
  }
  if (auditor.hasCorruption || name === 'booksChanged') workOn();
  // A checkpoint may have been signed or stored.
  reportProgress();
}

function post(message: FromAudit): void {
  port.postMessage(message);
}
