import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { EvenkeelClient, id } from '../../client/index.ts';
import { freePorts } from '../../live/cluster/free-ports.ts';
import { issueClient } from '../../server/system/tls/issue.ts';
import { TestPki } from '../../server/system/tls/testing/test-pki.ts';
import { Command, EVENKEEL } from './support/command.ts';
import { tempFolder } from './support/defer.ts';
import { RELEASE_0_1, unpackRelease, whyNoRelease } from './support/releases.ts';

type Stage = 'released' | 'old configuration' | 'all' | 'loopback';

/** Founds a cluster with the first release, and starts it again with this one. */
async function threeServers(pki: TestPki) {
  const root = tempFolder(onTestFinished);
  const released = unpackRelease(RELEASE_0_1, join(root, 'release'));
  const ports = await freePorts(6);
  const rows = ['hz1', 'hz2', 'sh1'].map((zone, i) => {
    const [address, peerAddress] = [ports[i], ports[i + 3]].map((port) => `127.0.0.1:${port}`);
    return { id: i + 1, zone, address: address!, peerAddress };
  });
  const secretFile = join(root, 'secret');
  writeFileSync(secretFile, `${'5'.repeat(64)}\n`, { mode: 0o600 });
  const running = new Map<number, Command>();
  const stop = async (server: number) => {
    running.get(server)?.signal('SIGTERM');
    await running.get(server)?.ended;
    running.delete(server);
  };
  const restart = async (server: number, stage: Stage) => {
    await stop(server);
    const secured = (stage === 'all' || stage === 'loopback') && {
      servers: rows.map((row) => ({ ...row, certName: `server-${row.id}` })),
      tls: { ...pki.writeServer(server), plaintext: stage },
      access: { administrators: ['cert:ann'] },
    };
    const old = { clusterId: 'd'.repeat(32), server, dataDir: `${server}`, servers: rows };
    writeFileSync(
      join(root, `${server}.json`),
      JSON.stringify({ ...old, audit: { secretFile }, ...secured }),
    );
    const program = stage === 'released' ? released : EVENKEEL;
    const command = new Command(
      onTestFinished,
      ['server', '--config', `${server}.json`],
      {},
      root,
      program,
    );
    running.set(server, command);
    await command.says('stdout', /"ready":true/, 60_000);
  };
  await Promise.all(rows.map((row) => restart(row.id, 'released')));
  await Promise.all(rows.map((row) => stop(row.id)));
  await Promise.all(rows.map((row) => restart(row.id, 'old configuration')));
  const move = async (stage: Stage, servers = [1, 2, 3]) => {
    for (const server of servers) await restart(server, stage);
  };
  return { addresses: rows.map(({ address }) => address), move };
}

/**
 * Books 3 transfers every 50 ms. The returned function stops that, and returns the outcome of each.
 */
async function keepBooking(client: EvenkeelClient): Promise<() => Promise<unknown[]>> {
  await client.createAccounts([1n, 2n].map((one) => ({ id: one, ledger: 978, code: 1 })));
  const transfer = { debitAccountId: 1n, creditAccountId: 2n, amount: 1n, ledger: 978, code: 1 };
  const ends: Promise<unknown>[] = [];
  const book = () => client.transfer({ id: id(), ...transfer }).then(({ ok }) => ok, String);
  const timer = setInterval(() => ends.push(book(), book(), book()), 50);
  onTestFinished(() => clearInterval(timer));
  return () => {
    clearInterval(timer);
    return Promise.all(ends);
  };
}

test('a cluster of the first release moves to TLS and rights server by server, and back until they count', async ({
  skip,
}) => {
  const lack = whyNoRelease(RELEASE_0_1);
  skip(lack !== null, lack ?? '');
  const pki = new TestPki();
  onTestFinished(() => pki.remove());
  const { addresses, move } = await threeServers(pki);
  const clientOf = (name: string, asked = addresses) => {
    const tls = { ...pki.writePair(name, issueClient(pki.ca, name)), caFile: pki.caFile };
    const client = new EvenkeelClient({ addresses: asked, ...(name !== 'local' && { tls }) });
    onTestFinished(() => client.close());
    return client;
  };
  const [local, ann] = [clientOf('local'), clientOf('ann')];
  const endBooking = await keepBooking(local);
  // Servers take up to a second to call one again that has just started.
  const saysSoon = (ask: () => Promise<unknown>, text: string) =>
    expect
      .poll(() => ask().then(() => 'done', String), { timeout: 30_000, interval: 300 })
      .toContain(text);
  const grant = () => ann.grant({ name: 'cert:lake', role: 'reader' });

  await move('all', [1, 2]);
  await move('old configuration', [1]);
  await move('all', [1, 3]);
  await saysSoon(grant, 'done');
  await saysSoon(() => ann.enableRights(), 'speaks plaintext beyond loopback');
  await move('old configuration');
  await saysSoon(() => local.enableRights(), 'names no administrator');
  await move('all');
  await move('loopback');
  await saysSoon(() => ann.enableRights({ keepLocal: true }), 'done');
  await saysSoon(() => clientOf('stranger').lookupAccounts([2n]), '[permission_denied]');
  await sleep(500);

  const ends = await endBooking();
  expect(ends.filter((end) => end !== true)).toEqual([]);
  for (const address of addresses) {
    const [account] = await clientOf('lake', [address]).lookupAccounts([2n]);
    expect(account!.creditsPosted).toBe(BigInt(ends.length));
  }
}, 300_000);
