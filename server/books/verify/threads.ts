import { availableParallelism } from 'node:os';
import { Worker } from 'node:worker_threads';
import { VERIFY_WORKER } from '../../../package/files.ts';
import { EvenkeelError } from '../../core/error.ts';
import type { OnProgress, VerifyResult } from './verify.ts';

export type FromVerify =
  | { readonly progress: Parameters<OnProgress> }
  | { readonly verified: VerifyResult }
  | { readonly code: string; readonly message: string };

/**
 * Runs `verifyBooks` on each file, in parallel on all cores. Returns the results in the order of
 * `files`, with an error for each file that could not be verified.
 */
export async function verifyAll(
  files: readonly string[],
  onProgress: (file: number, ...progress: Parameters<OnProgress>) => void,
): Promise<(VerifyResult | EvenkeelError)[]> {
  const results: (VerifyResult | EvenkeelError)[] = [];
  const left = files.entries();
  const work = async (): Promise<void> => {
    for (const [i, file] of left) {
      results[i] = await new Promise((resolve, reject) => {
        new Worker(VERIFY_WORKER, { workerData: file })
          .on('error', reject)
          .on('message', (message: FromVerify) => {
            if ('progress' in message) onProgress(i, ...message.progress);
            else if ('verified' in message) resolve(message.verified);
            else resolve(new EvenkeelError(message.code, message.message));
          });
      });
    }
  };
  await Promise.all(Array.from({ length: availableParallelism() }, work));
  return results;
}
