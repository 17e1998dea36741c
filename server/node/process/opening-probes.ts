import { Worker } from 'node:worker_threads';
import { OPENING_WORKER } from '../../../package/files.ts';
import type { LogLine } from '../../core/log-line.ts';
import type { ServerConfig } from '../../system/config/config.ts';

/**
 * Reading a large log and books back holds the main thread for minutes, and a supervisor must not
 * take that for a hang. So a thread of its own answers probes until the result is called, which
 * frees the port. Nobody waits for that thread: a short start is over before it listens.
 */
export function answerProbesWhileOpening(config: ServerConfig, log: LogLine): () => Promise<void> {
  if (config.metricsListen === undefined) return () => Promise.resolve();
  const worker = new Worker(OPENING_WORKER, { workerData: config });
  worker.on('error', (error) =>
    log('warn', 'probes get no answer until log and books are open', { error: String(error) }),
  );
  return async () => void (await worker.terminate());
}
