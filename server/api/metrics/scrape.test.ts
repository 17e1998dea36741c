import { once } from 'node:events';
import { readdirSync, readFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { Agent, get, type RequestOptions } from 'node:https';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { freePorts } from '../../../live/cluster/free-ports.ts';
import { issueCa, issueClient } from '../../system/tls/issue.ts';
import { pemOf } from '../../system/tls/pem.ts';
import { PAST } from '../../system/tls/testing/test-pki.ts';
import { GuardedCluster } from '../access/testing/cluster.ts';
import { TestProvider } from '../access/testing/provider.ts';

const METRICS = /^200 # HELP evenkeel_/;

let cluster: GuardedCluster;
let port: number;

beforeAll(async () => {
  port = (await freePorts(1))[0]!;
  cluster = await GuardedCluster.start(1, { plaintext: 'off', metricsListen: `0.0.0.0:${port}` });
});
afterAll(() => cluster.remove());

async function ask(path: string, options: RequestOptions = {}): Promise<string> {
  const ca = readFileSync(cluster.pki.caFile);
  const request = get({ host: '127.0.0.1', port, path, ca, agent: false, ...options });
  const [response] = (await once(request, 'response')) as [IncomingMessage];
  return `${response.statusCode} ${await text(response)}`;
}

async function askInPlaintext(path: string): Promise<string> {
  const response = await fetch(`http://127.0.0.1:${port}${path}`);
  return `${response.status} ${await response.text()}`;
}

const bearing = (token: string) => ({ headers: { authorization: `Bearer ${token}` } });

it('probes need no name, with TLS or without', async () => {
  await expect.poll(() => ask('/readyz'), { timeout: 30_000 }).toBe('200 ok\n');
  expect(await ask('/livez')).toBe('200 ok\n');
  expect(await askInPlaintext('/readyz')).toBe('200 ok\n');
});

it('a certificate or a token without any role reads metrics, also twice on a connection', async () => {
  const agent = new Agent({ keepAlive: true, maxSockets: 1 });
  const own = { ...pemOf(issueClient(cluster.pki.ca, 'prometheus')), agent };
  expect(await ask('/metrics', own)).toMatch(METRICS);
  expect(await ask('/metrics', own)).toMatch(METRICS);
  expect(await ask('/metrics', bearing(await cluster.provider.sign('grafana')))).toMatch(METRICS);
  agent.destroy();
});

it('other callers are told why they get no metrics, and the access log records it', async () => {
  const stranger = pemOf(issueClient(issueCa('other CA'), 'prometheus'));
  const expired = pemOf(issueClient(cluster.pki.ca, 'prometheus', PAST));
  expect(await ask('/metrics')).toMatch(/^401 unauthenticated: no certificate was shown/);
  expect(await ask('/metrics', stranger)).toMatch(/^401 .*tls\.caFile/);
  expect(await ask('/metrics', expired)).toMatch(/^401 .*expired at/);
  expect(await ask('/metrics', bearing(await new TestProvider().sign('eve')))).toMatch(/^401 /);
  expect(await askInPlaintext('/metrics')).toMatch(/^401 .*does not accept plaintext/);
  await cluster.stop(1);
  const folder = cluster.path('data-1/access-log');
  const files = readdirSync(folder, { recursive: true, withFileTypes: true });
  const lines = files
    .filter((one) => one.isFile())
    .map((one) => readFileSync(join(one.parentPath, one.name)));
  expect(lines.join('')).toContain('GET /metrics');
});
