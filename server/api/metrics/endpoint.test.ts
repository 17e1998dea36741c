import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { freePorts } from '../../../live/cluster/free-ports.ts';
import { ServerProcess } from '../../node/process/server-process.ts';
import { checkConfig } from '../../system/config/config.ts';
import { TOLERANT } from '../../system/config/testing/stalls.ts';
import { type EndpointHandlers, serveEndpoint } from './endpoint.ts';
import { CONNECTIONS_MAX, UNANSWERED_MAX } from './limits.ts';
import { METRICS } from './metrics.ts';

const SCRAPE = 'GET /metrics HTTP/1.1\r\nhost: ledger\r\n\r\n';
const PAGES: EndpointHandlers = {
  whyNotReady: () => null,
  scrape: async () => ({ status: 200, body: '' }),
  onDefect: () => {},
};

it('a server that is told to serves all metrics over HTTP, until it stops', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'evenkeel-metrics-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const [client, peer, metrics] = await freePorts(3);
  const config = checkConfig(
    {
      clusterId: '0123456789abcdef0123456789abcdef',
      server: 1,
      dataDir: join(folder, 'data'),
      metricsListen: `127.0.0.1:${metrics}`,
      zones: [{ name: 'hz1', city: 'hangzhou', leaderWeight: 1 }],
      servers: [
        {
          id: 1,
          zone: 'hz1',
          address: `127.0.0.1:${client}`,
          peerAddress: `127.0.0.1:${peer}`,
        },
      ],
      units: 2,
      consensus: TOLERANT,
    },
    'test',
  );
  const fatal: Error[] = [];
  const server = await ServerProcess.start(
    config,
    () => {},
    (error) => fatal.push(error),
  );
  const url = `http://127.0.0.1:${metrics}`;
  try {
    await server.ready();
    const response = await fetch(`${url}/metrics`);
    expect(response.headers.get('content-type')).toContain('text/plain; version=0.0.4');
    const text = await response.text();
    for (const [name, { type }] of Object.entries(METRICS)) {
      expect(text).toContain(`# TYPE ${name} ${type}\n`);
    }
    expect(text).toContain('evenkeel_unit_leader{unit="2"} 1\n');
    await expect.poll(() => get(metrics!, '/readyz'), { timeout: 30_000 }).toEqual([200, 'ok\n']);
    expect((await fetch(url)).status).toBe(404);
    expect((await fetch(`${url}/metrics`, { method: 'POST' })).status).toBe(405);
  } finally {
    await server.stop();
  }
  await expect(fetch(`${url}/metrics`)).rejects.toThrow();
  expect(fatal).toEqual([]);
});

async function serve(pages: Partial<EndpointHandlers>): Promise<number> {
  const [port] = await freePorts(1);
  const endpoint = await serveEndpoint(`127.0.0.1:${port}`, null, { ...PAGES, ...pages });
  onTestFinished(() => endpoint.close());
  return port!;
}

async function get(port: number, path: string): Promise<[number, string]> {
  const response = await fetch(`http://127.0.0.1:${port}${path}`);
  return [response.status, await response.text()];
}

it('a failed scrape is reported to the server in detail, and to the scraper without', async () => {
  const defects: unknown[] = [];
  const port = await serve({
    scrape: () => Promise.reject(new Error('secret')),
    onDefect: (error) => defects.push(error),
  });
  expect(await get(port, '/metrics')).toEqual([500, 'internal error\n']);
  expect(defects).toHaveLength(1);
  await expect(serveEndpoint(`127.0.0.1:${port}`, null, PAGES)).rejects.toMatchObject({
    code: 'port_in_use',
  });
});

it('a server that is not ready lives, and says why', async () => {
  const port = await serve({ whyNotReady: () => 'it waits' });
  expect(await get(port, '/livez')).toEqual([200, 'ok\n']);
  expect(await get(port, '/readyz?verbose')).toEqual([503, 'not ready: it waits\n']);
});

it('a probe is answered while scrapers hold all connections, and the oldest gives way', async () => {
  let scraped = () => {};
  const port = await serve({ scrape: () => new Promise(() => scraped()) });
  const scrapers: Socket[] = [];
  for (let i = 0; i < CONNECTIONS_MAX; i += 1) {
    scrapers.push(connect(port, '127.0.0.1').resume());
    scrapers[i]!.write(SCRAPE);
    await new Promise<void>((resolve) => {
      scraped = resolve;
    });
  }
  const oldestClosed = once(scrapers[0]!, 'close');
  expect(await get(port, '/livez')).toEqual([200, 'ok\n']);
  await oldestClosed;
  expect(scrapers.filter(({ closed }) => closed)).toHaveLength(1);
});

it('a connection that pipelines too many requests is closed', async () => {
  let scrapes = 0;
  const port = await serve({ scrape: () => new Promise(() => (scrapes += 1)) });
  const scraper = connect(port, '127.0.0.1').resume();
  scraper.write(SCRAPE.repeat(UNANSWERED_MAX + 2));
  await once(scraper, 'close');
  expect(scrapes).toBe(UNANSWERED_MAX);
});
