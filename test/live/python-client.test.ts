import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { copyFileSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { EvenkeelClient } from '../../client/index.ts';
import { until } from '../../live/until.ts';
import { connect, startBalancedCluster, startCluster } from './support/cluster.ts';
import { tempFolder } from './support/defer.ts';
import { findPython } from './support/python.ts';

const BUDGET_MS = 90_000;
const ROOT = join(import.meta.dirname, '../..');

test(
  'a Python client made from the .proto files is served by every zone',
  async () => {
    const python = findPython();
    const cluster = await startBalancedCluster(onTestFinished, tempFolder(onTestFinished));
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

/** Gives a folder with generated stubs, the service configuration, and the channel of stubs.md. */
function clientFolder(python: string): string {
  const cwd = tempFolder(onTestFinished);
  const page = readFileSync(join(ROOT, 'docs/develop/stubs.md'), 'utf8');
  writeFileSync(join(cwd, 'channel.py'), /## Failover.*?```python\n(.*?)```/s.exec(page)![1]!);
  copyFileSync(join(ROOT, 'docs/develop/service-config.json'), join(cwd, 'service-config.json'));
  const outputs = ['--python_out=.', '--grpc_python_out=.'];
  const protoc = ['-m', 'grpc_tools.protoc', '-I', join(ROOT, 'proto'), ...outputs];
  expect(spawnSync(python, [...protoc, 'evenkeel/v1/ledger.proto'], { cwd }).status).toBe(0);
  return cwd;
}

test.for([
  ['killed', 'SIGKILL'],
  ['silent', 'SIGSTOP'],
] as const)(
  'with the service configuration no call of a generated client fails when a server is %s',
  { timeout: BUDGET_MS },
  async ([, signal]) => {
    const python = findPython();
    const cluster = await startCluster(onTestFinished, tempFolder(onTestFinished));
    const client = connect(onTestFinished, cluster.addresses.slice(1));
    await client.createAccounts([1n, 2n].map((id) => ({ id, ledger: 978, code: 1 })));
    const booked = async () => Number((await client.accountBalance(2n)).creditsPosted);
    const script = join(import.meta.dirname, 'service-config.py');
    const caller = spawn(python, [script, `ipv4:${cluster.addresses.join(',')}`], {
      cwd: clientFolder(python),
      stdio: ['pipe', 'pipe', 'inherit'],
    });
    onTestFinished(() => void caller.kill());
    const lines = createInterface(caller.stdout)[Symbol.asyncIterator]();
    expect((await lines.next()).value).toBe('ready');

    // While the other two pause, server 1 can commit nothing. So it is certain to fail with calls
    // unanswered, and not in the middle of an answer, which gRPC would not retry (see the page).
    for (const id of [2, 3]) cluster.kill(id, 'SIGSTOP');
    await sleep(300);
    cluster.kill(1, signal, { hold: true });
    for (const id of [2, 3]) cluster.kill(id, 'SIGCONT');

    const before = await booked();
    await until('200 more transfers', 45_000, async () => (await booked()) >= before + 200);
    caller.stdin.end();
    const outcomes: unknown = JSON.parse((await lines.next()).value as string);
    if (signal === 'SIGSTOP') cluster.kill(1, 'SIGKILL', { hold: true });
    expect(outcomes).toEqual({ booked: await booked() });
  },
);
