import { parentPort, workerData } from 'node:worker_threads';
import { EvenkeelError } from '../../core/error.ts';
import type { FromVerify } from './threads.ts';
import { verifyBooks } from './verify.ts';

// Worker thread that verifies one unit's SQLite file, and then exits.

const post = (message: FromVerify): void => parentPort!.postMessage(message);

try {
  post({ verified: verifyBooks(workerData as string, (...progress) => post({ progress })) });
} catch (error) {
  if (!(error instanceof EvenkeelError)) throw error;
  post({ code: error.code, message: error.message });
}
