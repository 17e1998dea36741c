import { existsSync, readdirSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { id, pending } from '../../client/index.ts';
import { sendControl } from '../../live/cluster/control-client.ts';
import { until } from '../../live/until.ts';
import { checkConfig } from '../../server/system/config/config.ts';
import { connect, startCluster } from './support/cluster.ts';
import { Command, EVENKEEL, run } from './support/command.ts';
import { tempFolder } from './support/defer.ts';
import { idIn } from './support/placed-accounts.ts';
import { serversIn } from './support/processes.ts';

const WAIT_MS = 90_000;
const ARGS = 'up --single --temporary --port 0 --json'.split(' ');

async function up(program?: readonly string[]) {
  const command = new Command(onTestFinished, ARGS, {}, undefined, program);
  await command.says('stdout', /}\n/, WAIT_MS);
  const ready = JSON.parse(command.stdout);
  const advance = (how: object) =>
    sendControl(+ready.control.split(':')[1], { command: 'advanceClock', ...how });
  return { command, ready, advance, client: connect(onTestFinished, [ready.servers[0].address]) };
}

test('a test moves the clock past a hold, and to the end of a month', async () => {
  const { ready, advance, client } = await up();
  const [a, b] = [await idIn(client, 1), await idIn(client, 2)];
  await client.createAccounts([a, b].map((one) => ({ id: one, ledger: 978, code: 1 })));
  const payment = {
    id: id(),
    debitAccountId: a,
    creditAccountId: b,
    amount: 5n,
    ledger: 978,
    code: 1,
  };
  const held = async () =>
    (await client.lookupAccounts([a, b])).map((one) => one.debitsPending + one.creditsPending);
  for (let week = 0; week < 50; week += 1) {
    await client.transfer({ ...pending(payment), id: id(), timeout: 604_800 });
    await advance({ seconds: 600_000 });
    expect(await held()).toEqual([5n, 5n]);
    await advance({ seconds: 4_800 });
    expect(await held()).toEqual([0n, 0n]);
  }

  await advance({ to: '2090-01-30T12:00:00Z' });
  const terms = [{ product: 1, from: '2090-01-30', rate: '36%', dayCount: 'ACT/360' }];
  const file = JSON.stringify({
    name: 'mini',
    ledger: 7001,
    scale: 2,
    timeZone: 'UTC',
    firstDay: '2090-01-30',
    terms,
  });
  await client.bank.openInstitution({ ledger: 7001, file });
  const loan = { ledger: 7001, borrower: 7n };
  await client.bank.openLoan({ ...loan, product: 1, limit: 1_000_00n });
  expect(await client.bank.draw({ ...loan, id: id(), amount: 1_000_00n })).toMatchObject({
    ok: true,
  });
  await advance({ to: '2090-02-01T02:00:00+01:00' });
  for (const line of ['day close --with-missed', 'day run']) {
    const end = await run(onTestFinished, [
      ...line.split(' '),
      '--servers',
      ready.servers[0].address,
    ]);
    expect(end.code, end.stderr).toBe(0);
  }
  expect((await client.bank.getLoan(loan)).loan).toMatchObject({ owed: '100200' });

  await expect(advance({ to: '2089-01-01T00:00:00Z' })).rejects.toThrow(/goes only forward/);
  await expect(advance({ seconds: 1e12 })).rejects.toThrow(/until 2200/);
  await expect(advance({})).rejects.toThrow(/either seconds or to/);
  const metrics = await (await fetch(ready.servers[0].metrics)).text();
  for (const name of [
    'request_duration_seconds_count{method="Bank/Draw"}',
    'commit_duration_seconds_count',
    'log_sync_duration_seconds_count',
  ])
    expect(+metrics.split(`\nevenkeel_${name} `)[1]!.split('\n')[0]!).toBeGreaterThan(0);
});

test.each(['SIGTERM', 'SIGKILL', "its parent's death"] as const)(
  'nothing is left after %s',
  async (end) => {
    const isOwn = end !== "its parent's death";
    const { command, ready } = await up(
      isOwn ? undefined : ['sh', '-c', '"$@"; :', 'sh', ...EVENKEEL],
    );
    expect(serversIn(ready.data)).toHaveLength(1);
    command.signal(isOwn ? end : 'SIGKILL');
    await until(
      'all to go',
      WAIT_MS,
      () => !existsSync(ready.data) && command.members().length === 0,
    );
    expect(serversIn(ready.data)).toEqual([]);
  },
);

test('nothing is left if the reader has gone before the server was ready', async () => {
  const temporary = tempFolder(onTestFinished);
  const script = `TMPDIR='${temporary}' "$@" | true; echo ended`;
  const program = ['sh', '-c', script, 'sh', ...EVENKEEL];
  await new Command(onTestFinished, ARGS, {}, undefined, program).says('stdout', /ended/, WAIT_MS);
  expect(readdirSync(temporary).filter((name) => name.startsWith('evenkeel-'))).toEqual([]);
});

test('no other server moves its clock', async () => {
  const cluster = await startCluster(
    onTestFinished,
    tempFolder(onTestFinished),
    {},
    { drill: true },
  );
  const { controlPort, config } = cluster.server(1).plan;
  await expect(sendControl(controlPort, { command: 'advanceClock', seconds: 1 })).rejects.toThrow(
    /clock_fixed/,
  );
  const alone = {
    ...config,
    servers: config.servers.slice(0, 1),
    zones: config.zones!.slice(0, 1),
    links: [],
  };
  expect(checkConfig({ ...alone, movableClock: true }, 'test')).toMatchObject({
    movableClock: true,
  });
  for (const other of [config, { ...alone, listen: '0.0.0.0:7401' }, { ...alone, drill: false }])
    expect(() => checkConfig({ ...other, movableClock: true }, 'test')).toThrow(
      /movableClock: only/,
    );
});
