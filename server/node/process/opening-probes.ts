import { Worker } from 'node:worker_threads';
import { OPENING_WORKER } from '../../../package/files.ts';
import type { LogLine } from '../../core/log-line.ts';
import type { ServerConfig } from '../../system/config/config.ts';

/**
 * Starts a worker thread that answers health probes on the metrics port during startup. Loading a
 * large log and database blocks the main thread for minutes, which a supervisor must not mistake
 * for a hang. The returned function stops the thread and frees the port. A short startup may end
 * before the thread listens.
 */
export function answerProbesWhileOpening(config: ServerConfig, log: LogLine): () => Promise<void> {
  if (config.metricsListen === undefined) return () => Promise.resolve();
  const worker = new Worker(OPENING_WORKER, { workerData: config });
  worker.on('error', (error) =>
    log('warn', 'probes get no answer until log and books are open', { error: String(error) }),
  );
  return async () => {
    await worker.terminate();
  };
}
