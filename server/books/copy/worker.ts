import { parentPort, workerData } from 'node:worker_threads';
import type { BooksChunk } from '../../core/books/copy.ts';
import { EvenkeelError } from '../../core/error.ts';
import { workInBackground } from '../../system/priority.ts';
import type { CopyTask, FromCopy, ToCopy } from './messages.ts';
import { newBase } from './new-base.ts';
import { CopyReader } from './reader.ts';
import { CopyWriter } from './writer.ts';

/** This thread reads or builds one copy of a unit's books. */
const port = parentPort!;
const task = workerData as CopyTask;
let chunks: Generator<BooksChunk> | null = null;
let writer: CopyWriter | null = null;
/** Answers must come in the order of the messages, so each message waits for those before it. */
let last = Promise.resolve();

port.on('message', (message: ToCopy | 'close') => {
  if (message === 'close') process.exit(0);
  last = last.then(async () => {
    let answer: FromCopy;
    try {
      answer = await answerTo(message);
    } catch (error) {
      answer = { error: describe(error) };
    }
    const chunk = answer.error === null ? answer.chunk : null;
    port.postMessage(answer, chunk ? [chunk.rows.buffer as ArrayBuffer] : []);
  });
});

async function answerTo(message: ToCopy): Promise<FromCopy> {
  switch (message.kind) {
    case 'open':
      return open();
    case 'next': {
      const next = chunks!.next();
      return { error: null, chunk: next.done === true ? null : next.value };
    }
    case 'add':
      writer!.add(message.chunk);
      return { error: null };
    case 'keep':
      return { error: null, has: writer!.keep(message.state) };
    case 'finish':
      writer!.finish(message.state);
      return { error: null };
  }
}

async function open(): Promise<FromCopy> {
  if (task.kind === 'base') {
    workInBackground();
    chunks = newBase(task.file, task.saltKey);
    return { error: null };
  }
  if (task.kind === 'read') {
    const reader = new CopyReader(task.file, task.have, task.partRows);
    chunks = reader.chunks();
    return { error: null, offer: reader.offer };
  }
  writer = await CopyWriter.begin(task);
  return { error: null, has: writer.has };
}

function describe(error: unknown): { code: string; message: string } {
  if (!(error instanceof Error)) return { code: 'copy_failed', message: String(error) };
  const code = error instanceof EvenkeelError ? error.code : 'copy_failed';
  return { code, message: error.message };
}
