import { spawnSync } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { id } from '../../client/index.ts';
import { SERVER_COMMAND } from '../../cmd/servers/server-command.ts';
import { LocalCluster } from '../../live/cluster/local-cluster.ts';
import { until } from '../../live/until.ts';
import { Cluster } from '../../proto/evenkeel/v1/cluster_pb.ts';
import { AuditCalls } from '../../server/node/audit/calls.ts';
import { TOLERANT } from '../../server/node/config/testing/stalls.ts';
import { ServerCalls } from '../../server/node/net/server-calls.ts';
import { connect } from './support/cluster.ts';
import { run } from './support/command.ts';
import { tempFolder } from './support/defer.ts';

const WAIT_MS = 60_000;
const ZONES = ['hz1', 'hz1', 'hz2', 'hz2', 'sh1'];

async function evenkeel(...args: string[]): Promise<string> {
  const end = await run(onTestFinished, args);
  expect(end.code, end.stderr + end.stdout).toBe(0);
  return end.stdout;
}

test('streams, exports and backups find a unit that lives on some servers, and moves', async () => {
  const root = tempFolder(onTestFinished);
  const cluster = await LocalCluster.create({
    dataDir: join(root, 'cluster'),
    units: 2,
    zones: 3,
    serversPerZone: [2, 2, 1],
    command: SERVER_COMMAND,
    overrides: { consensus: TOLERANT },
  });
  onTestFinished(() => cluster.stop());
  await cluster.start();
  const direct = new ServerCalls();
  const calls = new AuditCalls(direct);
  onTestFinished(() => calls.close());
  const addressOf = (server: number) => cluster.addresses[server - 1]!;
  const viewOf = (server: number) => direct.call(addressOf(server), Cluster.method.getTopology, {});
  const filesOf = (server: number, unit: number) =>
    ['books', 'audit'].flatMap((folder) =>
      readdirSync(join(root, 'cluster', `${ZONES[server - 1]}-${server}`, 'data', folder)).filter(
        (name) => name.startsWith(`unit-${unit}.`),
      ),
    );
  const atRest = () =>
    until('the units to rest', WAIT_MS, async () => {
      const views = await Promise.all(ZONES.map((_, i) => viewOf(i + 1)));
      return views.every(({ serverId, keepers, units }) =>
        units.every(
          ({ placement, hasCopy }) =>
            placement?.before.length === 0 &&
            placement.goal.length === 0 &&
            hasCopy === [...placement.servers, ...keepers].includes(serverId),
        ),
      );
    });
  await atRest();

  // The unit moves within a zone, from a server that is no keeper, and back.
  const { keepers, units } = await viewOf(1);
  const [unit, from] = units
    .flatMap(({ id, placement }) => placement!.servers.map((server) => [id, server] as const))
    .find(([, server]) => server < 5 && !keepers.includes(server))!;
  const to = from % 2 === 0 ? from - 1 : from + 1;
  const move = async (fromServerId: number, toServerId: number) => {
    const request = { unitId: unit, fromServerId, toServerId };
    // On a busy machine a server may count as sick or silent for a while, and then takes no copy.
    await until('the move to begin', WAIT_MS, () =>
      direct.call(addressOf(from), Cluster.method.moveUnit, request, WAIT_MS).then(
        () => true,
        (error: Error) => {
          expect(error.message).toMatch(/no_room|server_silent/);
          return false;
        },
      ),
    );
    await until('the old copy to go', WAIT_MS, () => {
      return keepers.includes(fromServerId) || filesOf(fromServerId, unit).length === 0;
    });
    await atRest();
  };

  const client = connect(onTestFinished, [addressOf(from)]);
  // Numbers one after the other lie in one unit after the other, so each transfer is in both.
  const [debitAccountId, creditAccountId] = [(1n << 64n) | 1n, (2n << 64n) | 1n];
  const kind = { ledger: 978, code: 1 };
  await client.createAccounts([debitAccountId, creditAccountId].map((id) => ({ id, ...kind })));
  const [booked, seen]: [bigint[], bigint[]] = [[], []];
  const book = async () => {
    booked.push(id());
    const transfer = { id: booked.at(-1)!, debitAccountId, creditAccountId, amount: 1n, ...kind };
    await client.transfer(transfer);
  };
  const ending = new AbortController();
  const watching = (async () => {
    for await (const event of client.watch({ unit, after: 0n, signal: ending.signal }))
      if (event.kind !== 'account_created' && event.kind !== 'expired')
        seen.push(event.transfer.id);
  })();
  await book();
  await until('the first event', WAIT_MS, () => seen.length === 1);
  expect(filesOf(from, unit)).toContain(`unit-${unit}.sqlite`);
  let isMoving = true;
  const moving = move(from, to).finally(() => {
    isMoving = false;
  });
  do await book();
  while (isMoving);
  await moving;
  await book();
  await until('all events', WAIT_MS, () => seen.length >= booked.length);
  ending.abort();
  await watching;
  expect(seen).toEqual(booked);

  await expect(calls.seal(addressOf(from), 0, WAIT_MS)).rejects.toThrow('not_keeper');
  await expect(calls.checkpoint(addressOf(from), unit)).rejects.toThrow('no_copy');
  const [bundle, servers] = [join(root, 'bundle'), `--servers=${addressOf(from)}`];
  await evenkeel('audit', 'export', bundle, servers);
  const policy = join(root, 'cluster', 'policy.txt');
  const verify = [join(bundle, 'verify.mjs'), bundle, '--policy', policy];
  const verified = spawnSync(process.execPath, verify, { encoding: 'utf8' });
  expect(verified.status, verified.stdout + verified.stderr).toBe(0);
  const backup = await evenkeel('backup', join(root, 'backup'), servers, '--json');
  expect(JSON.parse(backup).records).toBeGreaterThan(booked.length);

  await move(to, from);
  await book();
  await cluster.seal(WAIT_MS);
  await until('a checkpoint of the copy that came back', WAIT_MS, async () => {
    const asked = [from, keepers[0]!].map((server) => calls.checkpoint(addressOf(server), unit));
    const [own, kept] = await Promise.all(asked);
    return own === kept;
  });
}, 180_000);
