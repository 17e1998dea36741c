import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { expect, onTestFinished, test } from 'vitest';
import { EvenkeelClient } from '../../client/index.ts';
import { startCluster } from './support/cluster.ts';
import { tempFolder } from './support/defer.ts';
import { findPython } from './support/python.ts';

const BUDGET_MS = 90_000;

test(
  'a Python client made from the .proto files is served by every zone',
  async () => {
    const python = findPython();
    const cluster = await startCluster(onTestFinished, tempFolder(onTestFinished));
    for (const { address } of cluster.servers) {
      const script = join(import.meta.dirname, 'python-client.sh');
      const { status, stdout, stderr } = spawnSync('sh', [script, address], {
        encoding: 'utf8',
        env: { ...process.env, PYTHON: python },
        timeout: 30_000,
      });
      expect(`${stdout}${stderr}`).toContain('the reason:');
      expect(status).toBe(0);
    }
  },
  BUDGET_MS,
);

test('a server of the gRPC core never hangs up on a client that waits long, or watches what is quiet', async () => {
  const script = join(import.meta.dirname, 'grpc-core-server.py');
  const server = spawn(findPython(), [script], { stdio: ['pipe', 'pipe', 'inherit'] });
  onTestFinished(() => void server.stdin.end());
  const lines = createInterface(server.stdout);
  const [port] = (await once(lines, 'line')) as [string];
  const calls: string[] = [];
  lines.on('line', (line) => calls.push(line));
  // Far more pings than in production would be due meanwhile, and three may come between two
  // answers.
  const options = { addresses: [`127.0.0.1:${port}`], silenceTimeoutMs: 200 };
  const [asking, watching] = [new EvenkeelClient(options), new EvenkeelClient(options)];
  onTestFinished(() => {
    asking.close();
    watching.close();
  });
  const events = watching.watch({ unit: 1 }).next();
  expect(await asking.ledgers()).toEqual([]);
  expect(await asking.lookupAccounts([1n])).toEqual([]);
  watching.close();
  expect(await events).toMatchObject({ done: true });
  server.stdin.end();
  await once(lines, 'close');
  const [first, second, ...others] = calls.sort().map((call) => call.split(' '));
  expect([first?.[0], second?.[0], others.map(([method]) => method)]).toEqual([
    '/evenkeel.v1.Cluster/ListLedgers',
    '/evenkeel.v1.Ledger/LookupAccounts',
    ['/evenkeel.v1.Ledger/WatchEvents'],
  ]);
  // On one connection all the time.
  expect(first?.[1]).toBe(second?.[1]);
});
