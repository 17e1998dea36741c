import { expect, onTestFinished, test } from 'vitest';
import { controlUnitOf } from '../../bank/control-records/control-records.ts';
import { draw, openLoan } from '../../bank/index.ts';
import { formatId, id } from '../../client/index.ts';
import { until } from '../../live/until.ts';
import { newBank } from '../bank-setup.ts';
import { connect, startCluster } from './support/cluster.ts';
import { run } from './support/command.ts';
import { tempFolder } from './support/defer.ts';

test('a statement does without the unit of the business days, unless it needs them', async () => {
  const defer = onTestFinished;
  const cluster = await startCluster(defer, tempFolder(defer), {}, { serversPerZone: [2, 2, 1] });
  // Only the far server holds all units, and so knows their voters.
  const client = connect(defer, cluster.addresses.toReversed());
  await until('the units to rest under the newest rules', 60_000, async () => {
    const { units, ruleVersion } = await client.topology();
    return units.every(
      (unit) =>
        unit.voters.length === 3 &&
        unit.placement?.before.length === 0 &&
        unit.ruleVersion === ruleVersion,
    );
  });
  const { units } = await client.topology();
  const serversOf = (unit: number) => units.find((one) => one.id === unit)!.placement!.servers;
  const needed = serversOf(controlUnitOf(units));
  const home = units.find((one) =>
    needed.some((server) => !serversOf(one.id).includes(server)),
  )!.id;
  const isAtHome = (server: number) => Number(serversOf(home).includes(server));
  const lost = needed.toSorted((a, b) => isAtHome(a) - isAtHome(b)).slice(0, 2);
  const { institution } = await newBank(client, 7001, { currency: 'CNY' });
  const asked = { party: await client.partyIn(home), product: 1, margin: 0, dueDate: 1 };
  const { loan } = await openLoan(institution, { ...asked, limit: 9_00n });
  await draw(loan, { id: id(), amount: 9_00n, note: { text: 'rent' } });

  // The registry may have two of its three voters on these too.
  for (const server of lost) cluster.kill(server, 'SIGKILL', { hold: true });
  const left = cluster.servers.find((one) => !lost.includes(one.id))!.address;
  const account = formatId(loan.account('current'));
  const statement = (wait: number, ...flags: string[]) =>
    run(defer, ['statement', account, ...flags, '--servers', left, '--wait', `${wait}`]);
  const [text, json] = await Promise.all([statement(30), statement(30, '--json')]);
  expect(text.stdout, text.stderr).toMatch(/9\.00 CNY +Loan drawn: rent\n\nClosing balance +9\.00/);
  expect(text.stderr).toContain('dates are in UTC');
  expect(JSON.parse(json.stdout)).toMatchObject({ change: '900', note: { text: 'rent' } });
  expect(await statement(3, '--camt053')).toMatchObject({ code: 1, stdout: '' });
});
