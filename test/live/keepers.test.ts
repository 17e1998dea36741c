import { spawnSync } from 'node:child_process';
import { appendFileSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { id } from '../../client/index.ts';
import { SERVER_COMMAND } from '../../cmd/servers/server-command.ts';
import { sealEverywhere } from '../../live/audit/seal-everywhere.ts';
import { LocalCluster } from '../../live/cluster/local-cluster.ts';
import { until } from '../../live/until.ts';
import { Cluster } from '../../proto/evenkeel/v1/cluster_pb.ts';
import { AuditCalls } from '../../server/audit/calls.ts';
import { TOLERANT } from '../../server/system/config/testing/stalls.ts';
import { ServerCalls } from '../../server/system/net/server-calls.ts';
import { connect } from './support/cluster.ts';
import { run } from './support/command.ts';
import { tempFolder } from './support/defer.ts';

const WAIT_MS = 60_000;
const ZONES = ['hz1', 'hz1', 'hz2', 'hz2', 'sh1', 'sh1'];
const SERVERS = ZONES.map((_, i) => i + 1);
const UNITS = 4;

async function evenkeel(...args: string[]): Promise<string> {
  const end = await run(onTestFinished, args);
  expect(end.code, end.stderr + end.stdout).toBe(0);
  return end.stdout;
}

/** Gives the name and the id of each key that has signed a checkpoint, that of the log first. */
function signersOf(note: string | null): string[] {
  const lines = note!.split('\n').filter((line) => line.startsWith('— '));
  return lines.map((line) => line.slice(0, line.lastIndexOf(' ') + 6));
}

test('streams, epochs, new keys, exports and backups need no server with all units', async () => {
  const root = tempFolder(onTestFinished);
  const cluster = await LocalCluster.create({
    dataDir: join(root, 'cluster'),
    units: UNITS,
    zones: 3,
    serversPerZone: [2, 2, 2],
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
  const dataOf = (server: number) =>
    join(root, 'cluster', `${ZONES[server - 1]}-${server}`, 'data');
  const filesOf = (server: number, unit: number) =>
    ['books', 'audit'].flatMap((folder) =>
      readdirSync(join(dataOf(server), folder)).filter((name) => name.startsWith(`unit-${unit}.`)),
    );
  const atRest = () =>
    until('the units to rest', WAIT_MS, async () => {
      const views = await Promise.all(SERVERS.map(viewOf));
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

  // Two cities begin with one keeper, in the far one.
  expect((await viewOf(1)).keepers).toEqual([expect.toBeOneOf([5, 6])]);
  await cluster.seal(WAIT_MS);
  const all = `--servers=${cluster.addresses.join()}`;
  expect(await evenkeel('unit', 'keepers', 'none', all)).toContain('there are no keepers');
  await until('all servers to know it', WAIT_MS, async () =>
    (await Promise.all(SERVERS.map(viewOf))).every(({ keepers }) => keepers.length === 0),
  );
  await atRest();
  for (const { units } of await Promise.all(SERVERS.map(viewOf)))
    expect(units.filter(({ hasCopy }) => hasCopy)).toHaveLength(UNITS / 2);

  // The unit moves within a zone, and back.
  const unit = 1;
  const from = (await viewOf(1)).units.find(({ id }) => id === unit)!.placement!.servers[0]!;
  const to = from % 2 === 0 ? from - 1 : from + 1;
  const move = async (fromServerId: number, toServerId: number) => {
    const request = { unitId: unit, fromServerId, toServerId };
    // On a busy machine a server may count as unhealthy or silent for a while, and then takes no
    // replica.
    await until('the move to begin', WAIT_MS, () =>
      direct.call(addressOf(from), Cluster.method.moveUnit, request, WAIT_MS).then(
        () => true,
        (error: Error) => {
          expect(error.message).toMatch(/no_room|server_silent/);
          return false;
        },
      ),
    );
    await until('the old copy to go', WAIT_MS, () => filesOf(fromServerId, unit).length === 0);
    await atRest();
  };

  const client = connect(onTestFinished, [addressOf(from)]);
  const accountIn = async (one: number) => ((await client.partyIn(one)) << 64n) | 1n;
  const [debitAccountId, creditAccountId] = [await accountIn(unit), await accountIn(unit + 1)];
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

  await expect(calls.checkpoint(addressOf(from), unit)).rejects.toThrow('no_copy');
  const servers = `--servers=${addressOf(from)}`;
  const verified = async (name: string, command: string[], ...flags: string[]) => {
    const bundle = join(root, name);
    await evenkeel('audit', ...command, bundle, ...flags);
    const policy = join(root, 'cluster', 'policy.txt');
    const verify = [join(bundle, 'verify.mjs'), bundle, '--policy', policy];
    const { status, stdout, stderr } = spawnSync(process.execPath, verify, { encoding: 'utf8' });
    expect(status, stdout + stderr).toBe(0);
    return stdout;
  };
  const exportAndBackUp = async (address: string, name: string) => {
    const [backup] = await Promise.all([
      evenkeel('backup', join(root, 'backup'), `--servers=${address}`, '--json'),
      verified(name, ['export'], `--servers=${address}`),
    ]);
    return JSON.parse(backup).records as number;
  };
  expect(await exportAndBackUp(addressOf(from), 'bundle')).toBeGreaterThan(booked.length);

  await move(to, from);
  appendFileSync(join(root, 'cluster', 'audit-secret.txt'), `${'7'.repeat(64)}\n`);
  const [before] = signersOf(await calls.checkpoint(addressOf(from), 0));
  expect(await evenkeel('audit', 'rotate-keys', servers)).toContain('line 2 of the secret file');
  expect(signersOf(await calls.checkpoint(addressOf(from), 0))[0]).not.toBe(before);

  // The registry's leader is gone, then a far server, and each comes back without its log of epochs.
  for (const gone of [(await viewOf(1)).registryLeaderServerId, 6]) {
    cluster.kill(gone, 'SIGKILL', { hold: true });
    const other = addressOf((gone % SERVERS.length) + 1);
    await sealEverywhere(calls, [other], WAIT_MS);
    await exportAndBackUp(other, `bundle-${gone}`);
    const note = await calls.checkpoint(other, 0);
    for (const name of readdirSync(join(dataOf(gone), 'audit')))
      if (name.startsWith('epochs.')) rmSync(join(dataOf(gone), 'audit', name));
    await cluster.restart(gone);
    await until('the same log of epochs', WAIT_MS, async () => {
      const own = await calls.checkpoint(addressOf(gone), 0).catch(() => null);
      return own?.split('\n\n')[0] === note!.split('\n\n')[0];
    });
  }

  // The unit is too large for the buffers on the way, so its holder waits for the reader.
  const inUnit = { debitAccountId, creditAccountId: debitAccountId + 1n, amount: 1n, ...kind };
  await client.createAccounts([{ id: inUnit.creditAccountId, ...kind }]);
  for (let batch = 0; batch < 20; batch += 1)
    await client.createTransfers(Array.from({ length: 8_000 }, () => ({ id: id(), ...inUnit })));
  const holdersOf = async (one: number) =>
    (await viewOf(1)).units.find(({ id }) => id === one)!.placement!.servers;
  const [far, mate] = (await holdersOf(unit)).includes(5) ? [5, 6] : [6, 5];
  const interrupted = async (asked: number, holder: number, lose: () => unknown) => {
    await cluster.seal(WAIT_MS);
    const request = { scope: { kind: 'all' }, from: null, to: null, since: [] } as const;
    const pieces = calls.export(addressOf(asked), request, new AbortController().signal);
    while ((await pieces.next()).value!.path !== `unit-${unit}/records.bin`);
    await lose();
    await expect(Array.fromAsync(pieces)).rejects.toThrow(
      `UNAVAILABLE: unit ${unit} was interrupted on server ${holder}`,
    );
  };
  await interrupted(mate, far, () => move(far, mate));
  await interrupted(far, mate, () => cluster.kill(mate, 'SIGKILL', { hold: true }));
  const noted = { id: id(), ...inUnit, creditAccountId, note: { text: 'rent' } };
  await client.transfer(noted);
  const atFar = `--servers=${addressOf(far)}`;
  const proof = ['prove', 'transfer', `${noted.id}`];
  expect(await verified('noted', proof, '--notes', atFar)).toContain('rent');

  // A balance needs only its own unit, so another one may have no replica left.
  const { epoch } = await client.trialBalance();
  const own = await holdersOf(unit);
  const lost = (await Promise.all([2, 3, 4].map(holdersOf))).find((all) => !all.includes(own[0]!))!;
  await calls.seal(addressOf(own[0]!), epoch, WAIT_MS);
  for (const server of lost) if (server !== mate) cluster.kill(server, 'SIGKILL', { hold: true });
  const balance = ['prove', 'balance', `${debitAccountId}`];
  await verified('balance', balance, `--at=${epoch}`, `--servers=${addressOf(own[0]!)}`);

  // No folder has all units either.
  await cluster.stop();
  await verified('stopped', ['prove', 'trial-balance'], `--data=${join(root, 'cluster')}`);
}, 400_000);
