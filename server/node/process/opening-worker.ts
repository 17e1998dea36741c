// The worker thread that answers health probes while the main thread loads the log and the books.
import { workerData } from 'node:worker_threads';
import { notReady, serveEndpoint } from '../../api/metrics/endpoint.ts';
import type { ServerConfig } from '../../system/config/config.ts';
import { openTls } from './members.ts';

const OPENING = 'the server opens its log and books';

const config = workerData as ServerConfig;
// The main thread has read the same files, and has already logged any problems.
const tls = await openTls(config, () => {});
await serveEndpoint(config.metricsListen!, tls, {
  whyNotReady: () => OPENING,
  scrape: async () => notReady(OPENING),
  onDefect: (error) => {
    throw error;
  },
});
