import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { PutObjectCommand } from '@aws-sdk/client-s3';
import { expect, onTestFinished, test } from 'vitest';
import { EvenkeelClient } from '../../client/index.ts';
import { readClientFile } from '../../cmd/cluster/client-file.ts';
import { until } from '../../live/until.ts';
import { Command } from './support/command.ts';
import { tempFolder } from './support/defer.ts';
import { EUR, expectAllOk, idIn, payment } from './support/placed-accounts.ts';
import { freePortRange } from './support/ports.ts';
import { HAS_S3_SERVER, s3ClientOf, startS3 } from './support/s3.ts';

const ARBITER = 's3://arbiter/retail';
const PROMOTE = 'promote --config config.json';
const SERVE = 'server --config config.json';

type Env = Record<string, string>;

/** After its start SeaweedFS holds conditional writes up for a while. */
async function startBucket(): Promise<Env> {
  const env = await startS3(onTestFinished, 'arbiter');
  const store = s3ClientOf(env.AWS_ENDPOINT_URL!);
  const first = new PutObjectCommand({ Bucket: 'arbiter', Key: 'x', Body: 'x', IfNoneMatch: '*' });
  await store.send(first).finally(() => store.destroy());
  return env;
}

async function kill(...commands: Command[]): Promise<void> {
  for (const one of commands) one.signalGroup('SIGKILL');
  await Promise.all(commands.map(({ ended }) => ended));
}

async function openBank(s3: Env, port: number) {
  const root = tempFolder(onTestFinished);
  const env = { ...s3, EVENKEEL_CLIENT: join(root, 'bank/client.json') };
  const start = (line: string, folder = 'bank/c-3') =>
    new Command(onTestFinished, line.split(' '), env, join(root, folder));
  const said = async (line: string, code = 0, folder?: string): Promise<string> => {
    const command = start(line, folder);
    expect((await command.ended).code, command.stderr + command.stdout).toBe(code);
    return command.stdout + command.stderr;
  };
  const places = ['rome/a', 'rome/b', 'oslo/c'].map(
    (zone, i) => `--server ${zone}=127.0.0.1:${port + i}`,
  );
  const rest = '--units 2 --config-dir . --data-dir data --administrator ann';
  await said(`init bank ${places.join(' ')} ${rest}`, 0, '.');
  const servers = ['a-1', 'b-2', 'c-3'].map((name) => start(SERVE, `bank/${name}`));
  for (const server of servers) await server.says('stdout', /"ready":true/, 90_000);
  const { servers: addresses, tls } = readClientFile(env.EVENKEEL_CLIENT);
  const client = new EvenkeelClient({ addresses, tls, retryWindowMs: 120_000 });
  onTestFinished(() => client.close());
  for (const role of ['writer', 'reader', 'operator'] as const)
    await client.grant({ name: 'cert:ann', role });
  const ids = [await idIn(client, 1), await idIn(client, 2)] as const;
  expectAllOk(await client.createAccounts(ids.map((id) => ({ id, ledger: EUR, code: 1 }))));
  const book = async (): Promise<bigint> => {
    const transfer = payment(...ids, 1n);
    expectAllOk(await client.createTransfers([transfer]));
    return transfer.id;
  };
  const found = async (...some: bigint[]) =>
    (await client.lookupTransfers(some)).map(({ id }) => id);
  const killWhilePromoting = async (command: Command): Promise<void> => {
    const [file, endMs] = [join(root, 'bank/c-3/data/promotion.json'), performance.now() + 90_000];
    while (!existsSync(file)) {
      expect(performance.now(), command.stderr).toBeLessThan(endMs);
      await sleep(2);
    }
    await kill(command);
  };
  return { servers, client, start, said, book, found, killWhilePromoting };
}

type Bank = Awaited<ReturnType<typeof openBank>>;

async function acceptLossUnderFourEyes(bank: Bank): Promise<void> {
  const { servers, client, start, said, book } = bank;
  await said('cert client bob --dir ../certs');
  await client.grant({ name: 'cert:bob', role: 'administrator' });
  await said('access enable --four-eyes');
  const asked = await said(`survive city --arbiter ${ARBITER}`, 1);
  expect(asked).not.toContain('drops the arbiter');
  expect((await client.topology()).arbiter).toBeUndefined();
  const approve = /access approve \d+/.exec(asked)![0];
  await said(`${approve} --tls-cert ../certs/bob.crt --tls-key ../certs/bob.key`);
  expect(await said('survive')).toContain(`arbiter ${ARBITER}: both`);
  expect(await said('survive city', 1)).toContain(`this change drops the arbiter ${ARBITER}`);

  const kept = await book();
  await kill(servers[2]!);
  const lost = await book();
  await kill(servers[0]!, servers[1]!);
  const report = await said(`${PROMOTE} --accept-loss`);
  expect(report).toContain('may be lost');
  const confirm = `${/promote --config .* --confirm \w+/.exec(report)![0]} --reason flood`;
  await bank.killWhilePromoting(start(confirm));
  expect(await said(SERVE, 1)).toContain('promotion_unfinished');
  expect(await said(confirm)).toContain('is promoted');
  await start(SERVE).says('stdout', /"ready":true/, 60_000);
  const later = await book();
  expect(await bank.found(kept, lost, later)).toEqual([kept, later]);
  expect(await said(SERVE, 78, 'bank/a-1')).toContain('superseded');
}

async function promoteBesideSupervisor(bank: Bank): Promise<void> {
  const { servers, start, said, book } = bank;
  await said(`survive city --arbiter ${ARBITER}`);
  const dropped = await said('survive city --json');
  expect(dropped).toMatch(new RegExp(`"droppedArbiter": ?"${ARBITER}"`));
  await said(`survive city --arbiter ${ARBITER}`);
  let [far, isSupervised] = [servers[2]!, true];
  const supervise = async (): Promise<void> => {
    for (await far.ended; isSupervised; await far.ended) {
      await sleep(1_000);
      if (isSupervised) far = start(SERVE);
    }
  };
  void supervise();
  try {
    const first = start(`${PROMOTE} --when-alone 5s`);
    await first.says('stderr', /can be promoted without loss/, 60_000);
    const kept = await book();
    await kill(servers[0]!, servers[1]!);
    await bank.killWhilePromoting(first);
    const service = start(`${PROMOTE} --when-alone 5s`);
    await service.says('stdout', /Nothing that was acknowledged is lost/, 60_000);
    const later = await book();
    expect(await bank.found(kept, later)).toEqual([kept, later]);
    service.signal('SIGTERM');
    expect((await service.ended).code).toBe(0);
    await until('the supervised server to run', 60_000, () => far.stdout.includes('"ready":true'));
  } finally {
    isSupervised = false;
  }
}

test('a killed promotion by the arbiter is finished, by a person and by the service', async ({
  skip,
}) => {
  skip(!HAS_S3_SERVER, "SeaweedFS's `weed` is not on the PATH");
  const s3 = await startBucket();
  const port = await freePortRange(113);
  const ends = await Promise.allSettled([
    openBank(s3, port).then(acceptLossUnderFourEyes),
    openBank(s3, port + 5).then(promoteBesideSupervisor),
  ]);
  for (const end of ends) expect.soft(end.status === 'rejected' ? end.reason : null).toBeNull();
}, 360_000);
