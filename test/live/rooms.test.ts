import { existsSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { RoomsAccounts } from '../../bench/rooms/accounts.ts';
import { SteadyLoad } from '../../bench/rooms/load.ts';
import { accountId } from '../../client/index.ts';
import { SERVER_COMMAND } from '../../cmd/servers/server-command.ts';
import { booksFilesOf } from '../../live/checks/books-files.ts';
import { ResultChecks } from '../../live/checks/result-checks.ts';
import { ServerViews } from '../../live/checks/views.ts';
import { clientsOf } from '../../live/cluster/clients.ts';
import { FURTHER_ZONES } from '../../live/cluster/joiner-plan.ts';
import { LocalCluster } from '../../live/cluster/local-cluster.ts';
import { until } from '../../live/until.ts';
import { TOLERANT } from '../../server/system/config/testing/stalls.ts';
import { unitPlacements } from '../../tools/cluster/unit-placements.ts';
import { run } from './support/command.ts';
import { tempFolder } from './support/defer.ts';

const BUDGET_MS = 400_000;
const STEP_MS = 90_000;
const UNITS = 4;
/** On a busy machine a server may count as silent or unwell for a moment. */
const PASSING = /server_silent|city_silent|no_room|change_in_flight|quorum_at_risk/;

async function start() {
  const cluster = await LocalCluster.create({
    dataDir: tempFolder(onTestFinished),
    units: UNITS,
    zones: 3,
    grows: true,
    command: SERVER_COMMAND,
    overrides: { consensus: TOLERANT },
  });
  onTestFinished(() => cluster.stop());
  await cluster.start();
  const clients = clientsOf(cluster, { retryWindowMs: STEP_MS });
  const accounts = await RoomsAccounts.create(clients[0]!);
  const load = new SteadyLoad({ clients, accounts, units: UNITS, perSecond: 40 });
  cluster.once('stopping', () => void load.stop());
  const where = ['--servers', cluster.addresses.join(',')];
  const evenkeel = (line: string) => run(onTestFinished, [...line.split(' '), ...where]);
  const done = async (line: string) => {
    const untilMs = performance.now() + STEP_MS;
    for (;;) {
      const { code, stdout, stderr } = await evenkeel(line);
      if (PASSING.test(stderr) && performance.now() < untilMs) continue;
      expect(code, `${line}: ${stdout}${stderr}`).toBe(0);
      return stdout;
    }
  };
  const refused = async (line: string, reason: string) => {
    const { code, stdout, stderr } = await evenkeel(line);
    expect([code, stdout], line).toEqual([1, '']);
    expect(stderr).toMatch(new RegExp(`^evenkeel: ${reason}: .*\n$`));
  };
  return { cluster, client: clients[0]!, accounts, load, evenkeel, done, refused };
}

test(
  'a bank goes from three zones to five and back while it books, and its moves outlive kill -9',
  async () => {
    const { cluster, client, accounts, load, evenkeel, done, refused } = await start();
    const joiners = await cluster.startJoiners(FURTHER_ZONES);
    const views = new ServerViews(cluster);
    const placeOf = async (unit: number) => unitPlacements(await views.refresh())[unit - 1]!;

    expect(await done('unit balance --apply')).toContain('is assigned to these servers');
    // A server that is unwell for a moment is passed over as a keeper, so the test names its own.
    await done('unit keepers 1 3');
    for (const { member } of joiners) {
      const { id, zone, address, peerAddress, certName } = member;
      await done(`zone add ${zone} --city shenzhen --leader-weight 1`);
      const added = await done(
        `member add ${id} --zone ${zone} --address ${address} --peer-address ${peerAddress} --cert-name ${certName}`,
      );
      expect(added).toContain("holds 0 of 4 units, and 'evenkeel unit balance --apply'");
    }
    expect(await done('unit balance')).toMatch(/comes to [45].*nothing was changed/s);
    expect((await placeOf(1)).goal.toSorted((a, b) => a - b)).toEqual([1, 2, 3]);
    await done('unit balance --apply');

    // Server 2 is no keeper, so it deletes what it gives up.
    expect((await client.topology()).keepers).toEqual([1, 3]);
    const places = unitPlacements(await views.refresh());
    const spare = (servers: readonly number[]) => [2, 4, 5].filter((id) => !servers.includes(id));
    const { id: unit, servers } = places.find((one) => spare(one.servers).length > 0)!;
    const from = servers.find((id) => [2, 4, 5].includes(id))!;
    const to = spare(servers)[0]!;
    const hasBooks = (id: number) => existsSync(booksFilesOf(cluster.server(id), UNITS)[unit - 1]!);
    await Promise.all([
      refused(`unit move 9 --from ${from} --to ${to}`, 'unit_unknown'),
      refused(`unit move ${unit} --from ${servers[0]} --to ${servers[1]}`, 'copy_exists'),
      refused('zone remove sz1', 'zone_in_use'),
      refused(`unit place ${unit} --zones hz2,sz1,sz2`, 'keeper_shut_out'),
    ]);

    // The new server dies as soon as the move is decided.
    await until('the decision', STEP_MS, () =>
      client.moveUnit(unit, { from, to }).then(
        () => true,
        (error: Error) => (PASSING.test(error.message) ? false : Promise.reject(error)),
      ),
    );
    cluster.kill(to, 'SIGKILL');
    await until('the move', STEP_MS, async () => (await placeOf(unit)).caughtUp.includes(to));
    await until('the old copy to be deleted', STEP_MS, () => !hasBooks(from));
    await until('the end of the move', STEP_MS, async () => !(await placeOf(unit)).isMoving);

    // The unit returns to the server that has deleted it, and the one that it leaves dies meanwhile.
    const back = done(`unit move ${unit} --from ${to} --to ${from}`);
    await until('the first books', STEP_MS, () => hasBooks(from));
    cluster.kill(to, 'SIGKILL');
    expect(await back).toContain(`has moved from server ${to} to server ${from}`);
    expect((await placeOf(unit)).servers).toEqual(servers);
    await until('the second copy to be deleted', STEP_MS, () => !hasBooks(to));

    const own = accountId(await client.partyIn(unit));
    expect(await client.createAccounts([{ id: own, ledger: 978, code: 1 }])).toMatchObject([
      { ok: true },
    ]);

    expect(await done('survive city')).toMatch(/two cities; 4 of 4 units commit by this rule\n$/);
    await expect
      .poll(() => evenkeel('status'), { timeout: STEP_MS })
      .toMatchObject({ code: 0, stdout: expect.stringContaining('server 1 and server 3') });

    for (const { id, zone } of joiners) {
      await done(`member remove ${id}`);
      await cluster.switchOff(id);
      await done(`zone remove ${zone}`);
    }
    expect(await done('survive')).toContain('may stop the bank until operators decide');
    await done('survive zone');
    expect(JSON.parse(await done('zone list --json')).zones).toMatchObject(
      ['hz1', 'hz2', 'sh1'].map((zone) => ({ zone, holds: UNITS })),
    );

    await load.stop();
    expect(load.failures).toEqual([]);
    await new ServerViews(cluster).untilCaughtUp();
    const checks = new ResultChecks(cluster, load.told);
    expect(await checks.compareSums(accounts.ids)).toEqual([]);
    await cluster.stop();
    expect(checks.checkFiles()).toEqual([]);
  },
  BUDGET_MS,
);
