// This thread answers probes while the main thread reads log and books back.
import { workerData } from 'node:worker_threads';
import { notReady, serveEndpoint } from '../../api/metrics/endpoint.ts';
import type { ServerConfig } from '../../system/config/config.ts';
import { openTls } from './members.ts';

const OPENING = 'the server opens its log and books';

const config = workerData as ServerConfig;
// The main thread has read the same files, and has logged what there is to say of them.
const tls = await openTls(config, () => {});
await serveEndpoint(config.metricsListen!, tls, {
  whyNotReady: () => OPENING,
  scrape: async () => notReady(OPENING),
  onDefect: (error) => {
    throw error;
  },
});
