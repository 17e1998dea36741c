import { parentPort, workerData } from 'node:worker_threads';
import type { BooksChunk } from '../../core/books/snapshot.ts';
import { EvenkeelError } from '../../core/error.ts';
import { SNAPSHOT_PART_ROWS } from '../../core/limits.ts';
import { snapshotInBackground, workInBackground } from '../../system/priority.ts';
import { isCorruption } from '../file/corruption.ts';
import { checkBooks } from './check.ts';
import { type FromSnapshot, MAY_PAUSE, type SnapshotTask, type ToSnapshot } from './messages.ts';
import { newBase } from './new-base.ts';
import { SnapshotReader } from './reader.ts';
import { SnapshotWriter } from './writer.ts';

// The worker thread that runs one `SnapshotTask`.
const port = parentPort!;
const task = workerData as SnapshotTask;
let chunks: Generator<BooksChunk> | null = task.kind === 'check' ? checkSteps() : null;
let writer: SnapshotWriter | null = null;
/**
 * Tail of the promise chain that handles messages one at a time, so that replies keep their order.
 */
let last = Promise.resolve();

/** Time slice for which the corruption check runs before it replies. */
const CHECK_MS = 50;

if (task.kind === 'base') workInBackground();
else snapshotInBackground();

port.on('message', (message: ToSnapshot | 'close') => {
  if (message === 'close') process.exit(0);
  last = last.then(async () => {
    let reply: FromSnapshot;
    try {
      reply = await replyTo(message);
    } catch (error) {
      reply = { error: describe(error) };
    }
    port.postMessage(reply, reply.chunk ? [reply.chunk.rows.buffer as ArrayBuffer] : []);
  });
});

async function replyTo(message: ToSnapshot): Promise<FromSnapshot> {
  switch (message.kind) {
    case 'open':
      return open();
    case 'next': {
      const next = chunks!.next();
      return { chunk: next.done === true ? null : next.value };
    }
    case 'add':
      writer!.add(message.chunk);
      return {};
    case 'keep':
      return { has: writer!.keep(message.state) };
    case 'finish':
      writer!.finish(message.state);
      return {};
  }
}

async function open(): Promise<FromSnapshot> {
  if (task.kind === 'base') {
    chunks = newBase(task.file, task.saltKey);
    return {};
  }
  if (task.kind === 'read') {
    const reader = new SnapshotReader(task.file, task.have, task.partRows, task.form);
    chunks = reader.chunks();
    return { offer: reader.offer };
  }
  if (task.kind === 'check') return {};
  writer = await SnapshotWriter.begin(task);
  return { has: writer.has };
}

function* checkSteps(): Generator<BooksChunk> {
  let startMs = performance.now();
  for (const mayPause of checkBooks(task.file, SNAPSHOT_PART_ROWS)) {
    if (performance.now() - startMs < CHECK_MS) continue;
    yield { table: mayPause ? MAY_PAUSE : 0, rows: new Uint32Array(0) };
    startMs = performance.now();
  }
}

function describe(error: unknown): { code: string; message: string } {
  if (!(error instanceof Error)) return { code: 'copy_failed', message: String(error) };
  if (task.kind !== 'build' && isCorruption(error))
    return { code: 'books_rotten', message: error.message };
  const code = error instanceof EvenkeelError ? error.code : 'copy_failed';
  return { code, message: error.message };
}
