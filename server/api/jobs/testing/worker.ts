import { threadId } from 'node:worker_threads';
import { EvenkeelError } from '../../../core/error.ts';
import { serveJobs } from '../serve.ts';

let cancelled = 0;

const block = (ms: number) => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);

serveJobs({
  state: async () => () => ({ threadId, cancelled }),
  ask: async () => (input, ask) =>
    ask(input).catch(() => {
      cancelled += 1;
    }),
  fail: async () => (code: string | null) => {
    throw code === null ? new TypeError('a defect') : new EvenkeelError(code, 'a refusal');
  },
  work: async () => (ms: number) => void block(ms),
  exit: async () => () => process.exit(3),
});
