import { execFileSync } from 'node:child_process';
import { expect, it, onTestFinished } from 'vitest';
import { freePorts, isFree } from '../../../live/cluster/free-ports.ts';
import type { ServerConfig } from '../../system/config/config.ts';
import { answerProbesWhileOpening } from './opening-probes.ts';

/** This program asks until the port is open. */
const PROBE = `
  const ask = (path) => fetch(process.argv[1] + path).then(
    async (response) => process.stdout.write(response.status + ' ' + await response.text()),
    () => new Promise((resolve) => setTimeout(resolve, 20)).then(() => ask(path)));
  ask('/livez').then(() => ask('/readyz'));`;

it('probes are answered while the main thread is blocked, and then the port is free', async () => {
  const [port] = await freePorts(1);
  const metricsListen = `127.0.0.1:${port}`;
  const end = answerProbesWhileOpening({ metricsListen } as ServerConfig, () => {});
  onTestFinished(end);
  const words = ['-e', PROBE, `http://${metricsListen}`];
  expect(execFileSync(process.execPath, words, { encoding: 'utf8', timeout: 30_000 })).toBe(
    '200 ok\n503 not ready: the server opens its log and books\n',
  );
  await end();
  expect(await isFree(port!)).toBe(true);
});
