import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { EvenkeelClient } from '../../client/index.ts';
import { freePorts } from '../../live/cluster/free-ports.ts';
import { until } from '../../live/until.ts';
import { issueClient } from '../../server/system/tls/issue.ts';
import { TestPki } from '../../server/system/tls/testing/test-pki.ts';
import { Command, run } from './support/command.ts';
import { tempFolder } from './support/defer.ts';
import { balancesOf, expectAllOk, openPlaced, payment } from './support/placed-accounts.ts';

const WAIT_MS = 60_000;

// These are the steps of security.md.
test('no payment fails while TLS is turned on in a running cluster, and off again', async () => {
  const [folder, pki, ports] = [tempFolder(onTestFinished), new TestPki(), await freePorts(6)];
  onTestFinished(() => pki.remove());
  const servers = ['hz1', 'hz2', 'sh1'].map((zone, i) => ({
    id: i + 1,
    zone,
    address: `127.0.0.1:${ports[2 * i]}`,
    peerAddress: `127.0.0.1:${ports[2 * i + 1]}`,
    certName: `server-${i + 1}`,
  }));
  const addresses = servers.map(({ address }) => address);
  const secretFile = join(folder, 'secret');
  writeFileSync(secretFile, `${'5e'.repeat(32)}\n`, { mode: 0o600 });
  const tls = { ...pki.writePair('cards', issueClient(pki.ca, 'cards')), caFile: pki.caFile };
  const plain = new EvenkeelClient({ addresses });
  const secure = new EvenkeelClient({ addresses, tls });
  for (const one of [plain, secure]) onTestFinished(() => one.close());
  let client = plain;
  const evenkeel = (...words: string[]) => {
    const flags = ['--tls-ca', tls.caFile, '--tls-cert', tls.certFile, '--tls-key', tls.keyFile];
    const how = ['--servers', addresses.join(), ...(client === secure ? flags : [])];
    return run(onTestFinished, [...words, ...how]);
  };
  const untilWell = () =>
    expect.poll(() => evenkeel('status'), { timeout: WAIT_MS }).toMatchObject({ code: 0 });

  const running = new Map<number, Command>();
  const start = (server: number, plaintext?: 'all' | 'off'): void => {
    const config = {
      ...{ clusterId: 'd'.repeat(32), server, servers, units: 2, audit: { secretFile } },
      dataDir: join(folder, `${server}`),
      tls: plaintext && { ...pki.writeServer(server), plaintext },
    };
    const file = join(folder, `${server}.json`);
    writeFileSync(file, JSON.stringify(config));
    running.set(server, new Command(onTestFinished, ['server', '--config', file]));
  };
  for (const { id } of servers) start(id);
  await untilWell();
  const { a, b } = await openPlaced(client, { a: { unit: 1 }, b: { unit: 2 } });

  let [paid, isOver] = [0n, false];
  onTestFinished(() => {
    isOver = true;
  });
  const load = Promise.all(
    Array.from({ length: 16 }, async () => {
      for (; !isOver; await sleep(50)) {
        expectAllOk([await client.transfer(payment(a, b, 1n))]);
        paid += 1n;
      }
    }),
  );
  const goOn = async (): Promise<void> => {
    const before = paid;
    await Promise.race([load, until('more payments', WAIT_MS, () => paid > before + 50n)]);
  };
  const restartEach = async (plaintext?: 'all' | 'off'): Promise<void> => {
    for (const [id, server] of [...running]) {
      server.signal('SIGTERM');
      await server.ended;
      start(id, plaintext);
      await Promise.race([load, untilWell()]);
      await goOn();
    }
  };
  await restartEach('all');
  client = secure;
  await restartEach('off');
  const refused = await run(onTestFinished, ['ledger', 'list', '--servers', addresses.join()]);
  expect(refused).toMatchObject({ code: 1, stderr: expect.stringContaining('TLS') });
  expect(await evenkeel('audit', 'export', join(folder, 'bundle'))).toMatchObject({ code: 0 });
  await restartEach('all');
  client = plain;
  await restartEach();
  isOver = true;
  await load;
  expect(await balancesOf(client, [a, b])).toEqual([-paid, paid]);
}, 300_000);
