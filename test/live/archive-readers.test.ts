import { join } from 'node:path';
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { type EvenkeelClient, formatId, id } from '../../client/index.ts';
import { freePorts } from '../../live/cluster/free-ports.ts';
import { until } from '../../live/until.ts';
import { Cluster } from '../../proto/evenkeel/v1/cluster_pb.ts';
import { GuardedCluster } from '../../server/api/access/testing/cluster.ts';
import { goTo, openPage, rowsOf, sees, startBrowser, WITHOUT_BROWSER } from './support/browser.ts';
import { connect } from './support/cluster.ts';
import { run } from './support/command.ts';
import { forFile, tempFolder } from './support/defer.ts';

const BUDGET = { timeout: 120_000 };
const [QUIET, BUSY] = [7, 8];
const defer = forFile();
const root = tempFolder(defer);
const [first, last] = [id(), id()];
let cluster: GuardedCluster;
let client: EvenkeelClient;
let port: number;
let horizon: bigint;
let payer: bigint;

async function evenkeel(line: string): Promise<string> {
  const { code, stdout, stderr } = await run(defer, line.split(' '));
  return `${code} ${stdout}${stderr}`;
}

const feed = (name: string, more = ''): Promise<string> =>
  evenkeel(`feed ${join(root, name)} --until now --json --servers ${cluster.addresses[0]}${more}`);

/** Lets the local caller read only these ledgers, or else all. */
async function mayRead(...ledgers: number[]): Promise<void> {
  await cluster.revoke('local', 'reader');
  await cluster.grant('local', 'reader', { ledgers });
}

beforeAll(async () => {
  port = (await freePorts(1))[0]!;
  const settings = { consolePorts: [port], archive: { minimumDays: 0 } };
  cluster = await GuardedCluster.start(1, settings);
  defer(() => cluster.remove());
  for (const role of ['reader', 'writer', 'operator', 'auditor', 'administrator'] as const)
    await cluster.grant('local', role);
  client = connect(defer, cluster.addresses);
  await client.createLedger({ number: QUIET, currency: 'QUIET', scale: 2 });
  await client.createLedger({ number: BUSY, currency: 'BUSY', scale: 2 });
  const [one, two] = [await client.partyIn(1), await client.partyIn(2)];
  const payee = (two << 64n) | 1n;
  payer = (one << 64n) | 1n;
  await client.createAccounts([
    { id: payer + 1n, ledger: QUIET, code: 1 },
    ...[payer, payee].map((id) => ({ id, ledger: BUSY, code: 1 })),
  ]);
  const payment = { debitAccountId: payer, creditAccountId: payee, ledger: BUSY, code: 1 };
  await client.transfer({ ...payment, id: first, amount: 1_00n });

  const place = join(root, 'backup');
  expect(await evenkeel(`backup ${place} --servers ${cluster.addresses[0]}`)).toMatch(/^0 /);
  const base = JSON.parse(/\{.*/.exec(await evenkeel(`backup ${place} --base --json`))![0]);
  await mayRead(QUIET);
  expect(await feed('narrow')).toMatch(/^0 .*"events":1,/);
  await mayRead();
  await client.archive(base.horizon);
  horizon = BigInt(base.horizon.time);
  await until('the horizon', 30_000, async () => {
    return (await client.topology()).archive!.adoptedUnitIds.length === 2;
  });
  await client.transfer({ ...payment, id: last, amount: 2_00n });
}, BUDGET.timeout);

test(
  'a feed that has passed only rows outside its grants goes on behind a horizon',
  BUDGET,
  async () => {
    await mayRead(QUIET);
    onTestFinished(() => mayRead());
    expect(await feed('narrow')).toMatch(/^0 .*"events":0,/);
    expect((await client.transferPage({ ledger: BUSY })).rows).toEqual([]);
  },
);

test.for([false, true])(
  'no statement is silently short (consistent: %s)',
  BUDGET,
  async (consistent) => {
    const idsFrom = async (query: { from?: bigint }) => {
      const pages = await client.statementPages([payer], query, { consistent });
      return pages.flatMap(({ transfers }) => transfers.map((row) => row.id));
    };
    for (const query of [{}, { from: horizon - 1_000_000_000_000n }])
      await expect(idsFrom(query)).rejects.toMatchObject({ code: 'archived' });
    expect(await idsFrom({ from: horizon + 1n })).toEqual([last]);
    await expect(client.lookupTransfers([first], { consistent })).rejects.toMatchObject({
      code: 'archived',
    });
  },
);

test('a new feed is told where to begin', BUDGET, async () => {
  expect(await feed('new')).toMatch(new RegExp(`^1 .*--from ${horizon + 1n}`, 's'));
  expect(await feed('newer', ` --from ${horizon + 1n}`)).toMatch(/^0 .*"events":2,/);
});

test(
  "no caller takes another's feed or its quota of feeds, and a refused feed says so",
  BUDGET,
  async () => {
    const beforeTimestamp = BigInt(Date.now()) * 1_000_000n;
    const reporter = async (caller: string) => {
      await cluster.grant(caller, 'reader', { ledgers: [QUIET] });
      const user = await cluster.as(caller);
      return (name: string) =>
        user.call(Cluster.method.reportFeed, { name, beforeTimestamp }).then(() => 'done', String);
    };
    const [pods, lake] = [await reporter('token:pods'), await reporter('token:pods/lake')];
    const answers: string[] = [];
    for (let i = 0; i < 256; i += 1) answers.push(await pods(`pod-${i}`));
    expect(answers.lastIndexOf('done')).toBe(31);
    expect(answers.at(-1)).toContain('too_many_feeds');
    expect([await lake('one'), await pods('pod-0')]).toEqual(['done', 'done']);
    expect(await pods('lake/one')).toContain('another caller');
    await expect(client.reportFeed('token:pods/pod-0', 1n)).rejects.toThrow('another caller');

    const from = ` --from ${horizon + 1n}`;
    expect(await feed('known', from)).toMatch(/^0 .*"reported":true/);
    for (let i = 0; i < 32; i += 1)
      await client.reportFeed(`own-${i}`, beforeTimestamp).catch(String);
    expect(await feed('unknown', from)).toMatch(
      /^0 .*"reported":false.*warning: .*too_many_feeds/s,
    );

    const place = join(root, 'backup');
    await evenkeel(`backup ${place} --servers ${cluster.addresses[0]}`);
    const next = JSON.parse(
      /\{.*/.exec(await evenkeel(`backup ${place} --base --json`))![0],
    ).horizon;
    const check = (...ignoredFeeds: string[]) =>
      client.archive(next, { ignoredFeeds, dryRun: true }).then(() => 'done', String);
    expect(await check()).toMatch(/feed_behind.*token:pods.* 57 more are behind/);
    expect(await check('token:pods/*')).toMatch(/feed_behind(?!.*token:pods).* 24 more are behind/);
  },
);

test('the console shows what is there, and says what is archived', BUDGET, async ({ skip }) => {
  skip(WITHOUT_BROWSER !== null, WITHOUT_BROWSER!);
  const path = `#/account/${formatId(payer)}`;
  const page = await openPage(
    await startBrowser(onTestFinished),
    `http://127.0.0.1:${port}/${path}`,
  );
  const says = (text: string) =>
    sees(page.locator('p.note')).toContainEqual(expect.stringContaining(text));
  await says('are archived. Only the backup has them.');
  expect(await rowsOf(page, 'Statement')).toHaveLength(1);
  await goTo(page, `#/transfer/${formatId(first)}`);
  await says('This id is from before then.');
  await goTo(page, `${path}?at=2020-01-01T00:00`);
  await says('The account was not open yet');
  await goTo(page, `#/find?by=id&value=${formatId(first)}`);
  await says('This id is from before then.');
});
