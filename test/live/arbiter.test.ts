import { once } from 'node:events';
import { createServer, request } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { PutObjectCommand } from '@aws-sdk/client-s3';
import { expect, onTestFinished, test } from 'vitest';
import { EvenkeelClient } from '../../client/index.ts';
import { readClientFile } from '../../cmd/cluster/client-file.ts';
import { sendControl } from '../../live/cluster/control-client.ts';
import { until } from '../../live/until.ts';
import { CHECK_MS } from '../../server/arbiter/check.ts';
import { Command, run } from './support/command.ts';
import { tempFolder } from './support/defer.ts';
import { folderDigest } from './support/folder-digest.ts';
import { EUR, expectAllOk, idIn, payment } from './support/placed-accounts.ts';
import { freePortRange } from './support/ports.ts';
import { HAS_S3_SERVER, s3ClientOf, startS3 } from './support/s3.ts';

const UNITS = 4;
const MACHINES = ['a-1', 'b-2', 'c-3'];
const ARBITER = 's3://arbiter/retail';

type Mode = 'sound' | 'unconditional' | 'away' | 'read-only' | 'slow';

/** A check of the bucket creates each name twice in a row, and so takes longer than other calls may. */
const SLOW_CREATE_MS = 6_000;

/** Stands before the store. An `unconditional` one confirms every create. */
async function startProxy(endpoint: string) {
  const server = createServer((asked, answer) => {
    if (proxy.mode === 'away') return void asked.socket.destroy();
    const { method, headers } = asked;
    if (proxy.mode === 'read-only' && method === 'PUT')
      return void answer.writeHead(403).end('<Error><Code>AccessDenied</Code></Error>');
    const passed = request(`${endpoint}${asked.url}`, { method, headers }, (given) => {
      if (proxy.mode === 'unconditional' && given.statusCode === 412) {
        given.resume();
        answer.end();
      } else given.pipe(answer.writeHead(given.statusCode!, given.headers));
    });
    passed.on('error', () => answer.destroy());
    const probeId = /\/probes\/([0-9a-f-]{36})-\d/.exec(asked.url!)?.[1];
    if (proxy.mode === 'slow' && method === 'PUT' && probeId !== undefined) {
      proxy.slowProbes.add(probeId);
      setTimeout(() => asked.pipe(passed), SLOW_CREATE_MS);
    } else asked.pipe(passed);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const proxy = { mode: 'sound' as Mode, url, slowProbes: new Set<string>() };
  return proxy;
}

test('with an arbiter either city goes on without the other, and never both', async ({ skip }) => {
  skip(!HAS_S3_SERVER, "SeaweedFS's `weed` is not on the PATH");
  const root = join(tempFolder(onTestFinished), 'bank');
  const s3 = await startS3(onTestFinished, 'arbiter');
  const proxy = await startProxy(s3.AWS_ENDPOINT_URL!);
  const env = { ...s3, AWS_ENDPOINT_URL: proxy.url, EVENKEEL_CLIENT: join(root, 'client.json') };
  const port = await freePortRange(113);
  const controlPort = port + 110;
  const evenkeel = async (line: string): Promise<string> => {
    const end = await run(onTestFinished, line.split(' '), env);
    expect(end.code, end.stderr + end.stdout).toBe(0);
    return end.stdout;
  };
  const at = (machine: number, line: string, more = {}): Command =>
    new Command(
      onTestFinished,
      line.split(' '),
      { ...env, ...more },
      join(root, MACHINES[machine]!),
    );
  const errorOf = async (line: string): Promise<{ code: string; message: string }> => {
    const command = at(2, `${line} --json`);
    expect((await command.ended).code, command.stdout).toBe(1);
    return JSON.parse(command.stderr.trim().split('\n').at(-1)!).error;
  };
  const serve = (i: number): Command => {
    const drill = { EVENKEEL_DRILL: 'true', EVENKEEL_CONTROL_PORT: `${controlPort + i}` };
    return at(i, 'server --config config.json', drill);
  };
  const kill = async (...some: Command[]): Promise<number> => {
    for (const one of some) one.signalGroup('SIGKILL');
    const killedMs = performance.now();
    await Promise.all(some.map(({ ended }) => ended));
    return killedMs;
  };
  const places = ['rome/a', 'rome/b', 'oslo/c'].map(
    (zone, i) => `--server ${zone}=127.0.0.1:${port + i}`,
  );
  await evenkeel(
    `init ${root} ${places.join(' ')} --units ${UNITS} --config-dir . --data-dir data --administrator ann`,
  );
  const servers = [0, 1, 2].map(serve);
  for (const server of servers) await server.says('stdout', /"ready":true/, 60_000);

  const { servers: addresses, tls } = readClientFile(env.EVENKEEL_CLIENT);
  const connect = (to: readonly string[]): EvenkeelClient => {
    const one = new EvenkeelClient({ addresses: to, tls, retryWindowMs: 120_000 });
    onTestFinished(() => one.close());
    return one;
  };
  const [client, near, far] = [addresses, [addresses[0]!], [addresses[2]!]].map(connect) as [
    EvenkeelClient,
    EvenkeelClient,
    EvenkeelClient,
  ];
  for (const role of ['writer', 'reader', 'operator'] as const)
    await client.grant({ name: 'cert:ann', role });
  const says = (state: string): Promise<number> =>
    until(state, 60_000, async () => (await near.topology()).arbiter?.state === state);

  // After its start SeaweedFS holds conditional writes up for a while.
  const store = s3ClientOf(s3.AWS_ENDPOINT_URL!);
  const first = new PutObjectCommand({ Bucket: 'arbiter', Key: 'x', Body: 'x', IfNoneMatch: '*' });
  await store.send(first).finally(() => store.destroy());

  // Buckets that can't be the arbiter change nothing.
  const set = `survive city --arbiter ${ARBITER}`;
  for (const arbiter of ['http://127.0.0.1:1/x', 's3://user@host/x', 's3://arbiter/../x'])
    await expect(client.survive('city', { arbiter })).rejects.toThrow('must be s3://BUCKET');
  proxy.mode = 'unconditional';
  expect(await errorOf(set)).toMatchObject({
    code: 'arbiter_unfit',
    message: expect.stringContaining('two writers'),
  });
  proxy.mode = 'away';
  await expect(client.survive('city', { arbiter: ARBITER })).rejects.toThrow(/unfit.*can't use it/);
  proxy.mode = 'sound';
  const before = await client.topology();
  expect([before.survives, before.arbiter]).toEqual(['zone', undefined]);

  const accounts = await Promise.all(Array.from({ length: UNITS }, (_, i) => idIn(client, i + 1)));
  expectAllOk(await client.createAccounts(accounts.map((id) => ({ id, ledger: EUR, code: 1 }))));
  const acknowledged: bigint[] = [];
  const bookInAll = async (by = client): Promise<void> => {
    const transfers = accounts.map((from, i) => payment(from, accounts[(i + 1) % UNITS]!, 1n));
    expectAllOk(await by.createTransfers(transfers));
    acknowledged.push(...transfers.map(({ id }) => id));
  };
  let isLoading = true;
  const load = (async () => {
    for (; isLoading; await sleep(20)) await bookInAll();
  })();
  onTestFinished(() => void load.catch(() => {}));

  await client.survive('city', { arbiter: 's3://arbiter/first' });
  await says('both');
  proxy.mode = 'slow';
  expect(await evenkeel(set)).toContain(`arbiter ${ARBITER}: both (record 1): server 3 has every`);
  expect(proxy.slowProbes.size).toBe(1);

  for (const [mode, withinMs] of [
    ['away', 15_000],
    ['read-only', CHECK_MS + 15_000],
  ] as const) {
    const isSilent = async () => !!(await near.topology()).arbiter?.problem;
    proxy.mode = mode;
    await until(`a bucket that is ${mode} to show`, withinMs, isSilent);
    expect(await evenkeel('status')).toContain('arbiter_silent: server');
    await bookInAll();
    proxy.mode = 'sound';
    await until('the bucket to be back', 15_000, async () => !(await isSilent()));
  }
  await sleep(1_000);

  const farLostMs = await kill(servers[2]!);
  await bookInAll(near);
  const aloneAfterMs = performance.now() - farLostMs;
  const promote = 'promote --config config.json';
  const digest = folderDigest(join(root, MACHINES[2]!));
  expect((await errorOf(promote)).code).toBe('city_went_on_alone');
  expect((await errorOf(`${promote} --accept-loss`)).code).toBe('former_server_answers');
  proxy.mode = 'away';
  expect((await errorOf(`${promote} --accept-loss`)).code).toBe('arbiter_silent');
  proxy.mode = 'sound';
  expect(folderDigest(join(root, MACHINES[2]!))).toEqual(digest);
  servers[2] = serve(2);
  const bothAfterMs = await says('both');

  // Cut apart, the first city wins, and the far server keeps running and books nothing.
  const watch = (time: string) => at(2, `${promote} --when-alone ${time} --json`);
  const hasty = watch('5s');
  await hasty.says('stderr', /can be promoted without loss/, 30_000);
  const cut = [{ from: 'c', to: '*', bothWays: true, cut: true }];
  const link = (rules: typeof cut) =>
    Promise.all([0, 1, 2].map((i) => sendControl(controlPort + i, { command: 'setLinks', rules })));
  await link(cut);
  const cutMs = performance.now();
  await bookInAll(near);
  const cutAfterMs = performance.now() - cutMs;
  const stray = [payment(accounts[0]!, accounts[1]!, 1n)];
  await expect(far.createTransfers(stray, { timeoutMs: 5_000 })).rejects.toThrow();
  expect((await far.topology()).arbiter).toMatchObject({ state: 'alone' });
  expect(hasty.stderr).not.toContain('stopping the server');
  hasty.signal('SIGTERM');
  expect((await hasty.ended).code).toBe(0);
  await link([]);
  const service = watch('30s');
  await says('both');

  const nearLostMs = await kill(servers[0]!, servers[1]!);
  await bookInAll(far);
  const promotedAfterMs = performance.now() - nearLostMs;
  isLoading = false;
  await load;
  expect(JSON.parse(service.stdout)).toMatchObject({
    state: 'promoted',
    isLossless: true,
    arbiter: { url: ARBITER, says: 'both' },
  });
  for (let at = 0; at < acknowledged.length; at += 1_000) {
    const ids = acknowledged.slice(at, at + 1_000);
    expect((await far.lookupTransfers(ids)).map(({ id }) => id)).toEqual(ids);
  }

  // With the successor down, only the arbiter can tell an old server.
  service.signal('SIGTERM');
  expect((await service.ended).code).toBe(0);
  const old = serve(0);
  await old.ended;
  expect(old.stderr).toMatch(/superseded: .*record \d+ of the arbiter promotes server 3/);

  console.log({
    aloneAfterMs,
    cutAfterMs,
    bothAfterMs,
    promotedAfterMs,
    kept: acknowledged.length,
  });
  expect(Math.max(aloneAfterMs, cutAfterMs)).toBeLessThan(5_000);
  expect(promotedAfterMs).toBeLessThan(60_000);
}, 360_000);
