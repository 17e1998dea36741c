import { cpSync, mkdirSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parse } from 'csv-parse/sync';
import { expect, onTestFinished, test, vi } from 'vitest';
import { timeZoneEntries } from '../../bank/control-records/entries.ts';
import { closeArchivedDays } from '../../bank/days/restored.ts';
import { closeEndedDays, formatDay } from '../../bank/index.ts';
import { EvenkeelClient, id, TransferFlag } from '../../client/index.ts';
import { booksFilesOf } from '../../live/checks/books-files.ts';
import { areCaughtUp } from '../../live/checks/views.ts';
import { until } from '../../live/until.ts';
import { Access } from '../../proto/evenkeel/v1/access_pb.ts';
import { Bank, BankStatus } from '../../proto/evenkeel/v1/bank_pb.ts';
import { Cluster } from '../../proto/evenkeel/v1/cluster_pb.ts';
import { GuardedCluster, ROOT } from '../../server/api/access/testing/cluster.ts';
import { verifyBooks } from '../../server/books/verify/verify.ts';
import { horizonAt } from '../../server/core/registry/testing/horizon.ts';
import { Archiving } from '../../server/node/process/archiving.ts';
import { tlsFilesIn } from '../../server/system/tls/names.ts';
import { certsFolderOf } from '../../tools/local/certificates.ts';
import { configFileOf } from '../../tools/local/cluster-folder.ts';
import { newBank, TERMS } from '../bank-setup.ts';
import { connect, startCluster, UNITS } from './support/cluster.ts';
import { Command, run } from './support/command.ts';
import { tempFolder } from './support/defer.ts';
import { balancesOf, expectAllOk, openPlaced, payment } from './support/placed-accounts.ts';
import { RELEASE_0_3, unpackRelease, whyNoRelease } from './support/releases.ts';

const WAIT_MS = 60_000;
const DAY_MS = 86_400_000;
const SETTINGS = { archive: { minimumDays: 0 }, limits: { logKeepBytes: 2 ** 20 } };

/** Runs a command that must exit with `code`, and gives all that it printed. */
async function evenkeel(line: string, code = 0): Promise<string> {
  const end = await run(onTestFinished, line.split(' '));
  expect(end.code, `${line}\n${end.stderr}${end.stdout.slice(-2_000)}`).toBe(code);
  return code === 0 ? end.stdout : end.stdout + end.stderr;
}

const json = async (line: string) => JSON.parse(await evenkeel(`${line} --json`));

async function serve(config: string, env = {}): Promise<Command> {
  const server = new Command(onTestFinished, ['server', '--config', config], env);
  await server.says('stdout', /"ready":true/, WAIT_MS);
  return server;
}

test('a cluster under load archives twice, loses servers, and is restored and promoted', async () => {
  const root = tempFolder(onTestFinished);
  const file = (name: string): string => join(root, name);
  const place = file('backup');
  const cluster = await startCluster(onTestFinished, file('bank'), SETTINGS, {
    administrators: ['ann', 'bob'],
  });
  const { addresses } = cluster;
  const tlsOf = (name: string) => tlsFilesIn(certsFolderOf(file('bank')), name);
  const as = (name: string, servers = addresses.join()): string => {
    const { caFile, certFile, keyFile } = tlsOf(name);
    return `--servers ${servers} --tls-ca ${caFile} --tls-cert ${certFile} --tls-key ${keyFile}`;
  };
  const [client, ...lone] = [addresses, ...addresses.map((one) => [one])].map((some) => {
    const made = new EvenkeelClient({ addresses: some, tls: tlsOf('ann') });
    onTestFinished(() => made.close());
    return made;
  }) as [EvenkeelClient, ...EvenkeelClient[]];
  const views = () => Promise.all(lone.map((one) => one.topology()));
  const untilDeleted = (epoch: number) =>
    until('all servers to delete', WAIT_MS, async () =>
      (await views()).every(
        ({ archive }) =>
          archive!.epoch === epoch &&
          archive!.adoptedUnitIds.length === UNITS &&
          archive!.deletingUnitIds.length === 0,
      ),
    );
  for (const role of ['reader', 'writer', 'operator', 'auditor'] as const)
    await client.grant({ name: 'cert:ann', role });

  const { a, b, c, d } = await openPlaced(client, {
    ...{ a: { unit: 1 }, b: { unit: 2 }, c: { unit: 3 }, d: { unit: 4 } },
  });
  let rounds = 0n;
  const book = async (count: number): Promise<void> => {
    const round = () => [payment(a, b, 3n), payment(b, c, 2n), payment(c, d, 1n)];
    expectAllOk(await client.createTransfers(Array.from({ length: count }, round).flat()));
    rounds += BigInt(count);
  };
  const plain = payment(a, b, 1n);
  const retired = { ...payment(b, a, 1n), id: id() - (BigInt(DAY_MS) << 80n) };
  const kept = [payment(c, d, 1n), payment(d, c, 1n)].map((one) => ({ ...one, code: 6 }));
  const held = payment(a, d, 5n, TransferFlag.pending);
  expectAllOk(await client.createTransfers([plain, retired, ...kept, held]));
  const feed = (name: string) => evenkeel(`feed ${file(name)} --until now ${as('ann')}`);
  await Promise.all(['slow', 'dead'].map(feed));
  for (let i = 0; i < 8; i += 1) await book(1_000);
  let isLoading = true;
  const load = (async () => {
    for (; isLoading; await sleep(50)) await book(3);
  })();
  onTestFinished(() => void load.catch(() => {}));

  const backup = () => json(`backup ${place} ${as('ann')}`);
  const [older, cut] = [await backup(), await backup()];
  const archive = (before: string, from = place) =>
    `archive --before ${before} --backup ${from} ${as('ann')}`;
  const refused = (line: string) => evenkeel(line, 1);
  const advice = await refused(archive(cut.time));
  expect(advice).toContain('no_base');
  await evenkeel(`${/evenkeel (backup .*)/.exec(advice)![1]} --keep-codes 6`);
  const [tomorrow, now] = [DAY_MS, 0].map((ms) => new Date(Date.now() + ms).toISOString());
  expect(await refused(archive(tomorrow!))).toContain('horizon_too_near');
  expect(await refused(archive(now!))).toContain('horizon_beyond_backup');

  // Neither feed runs, and the server that they told is not the only one that knows.
  const behind = await refused(archive(cut.time).replace(addresses.join(), addresses[2]!));
  expect(behind).toMatch(/feed_behind.*evenkeel@\S*slow/);
  await feed('slow');
  const ignoredFeeds = [`cert:ann/evenkeel@${file('dead')}`];
  const first = `${archive(cut.time)} --ignore-feed ${ignoredFeeds[0]}`;
  const plan = await json(`${first} --dry-run`);
  expect(plan).toMatchObject({ epoch: cut.epoch, records: older.records + cut.records });
  expect(await refused(first)).toMatch(
    new RegExp(`codes.* 6\\..*retires the ids.*confirmation_needed.*${plan.confirmation}`, 's'),
  );
  expect(await refused(`${first} --confirm 0123`)).toContain('confirmation_differs');

  cpSync(place, file('spoilt'), { recursive: true });
  const base = join(file('spoilt'), readdirSync(place).find((name) => name.includes('base'))!);
  cpSync(join(base, 'unit-1'), join(base, 'unit-2'), { recursive: true });
  const confirmed = `${first} --confirm ${plan.confirmation}`;
  expect(await refused(confirmed.replace(place, file('spoilt')))).toContain('base_differs');
  const { horizon } = plan;
  const asked = (change: object) => client.archive({ ...horizon, ...change }, { ignoredFeeds });
  await expect(asked({ epoch: older.epoch })).rejects.toThrow('base_differs');
  await expect(asked({ epoch: 1_000 })).rejects.toThrow('base_differs');
  await expect(asked({ time: `${Date.now() + DAY_MS}000000` })).rejects.toThrow('too_near');
  await expect(asked({ units: [] })).rejects.toThrow('backup_foreign');
  await expect(asked({ rules: 7 })).rejects.toThrow('horizon: must be');
  expect((await views()).map((view) => view.archive!.epoch)).toEqual([0, 0, 0]);
  expect(await client.lookupTransfers([plain.id])).toHaveLength(1);

  const archiving = json(confirmed);
  await until('server 2 to be half done', WAIT_MS, async () => {
    const { length } = (await lone[1]!.topology()).archive!.deletingUnitIds;
    return length > 0 && length < UNITS;
  });
  cluster.kill(2, 'SIGKILL');
  expect(await archiving).toMatchObject({ ok: true, done: true });
  await untilDeleted(cut.epoch);
  expect(await evenkeel(`status ${as('ann')}`)).toContain(`horizon: ${cut.time} (epoch`);
  expect(await evenkeel(confirmed)).toContain('already');
  expect(await refused(archive(older.time))).toContain('horizon_goes_back');

  const expectArchived = async (at: EvenkeelClient): Promise<void> => {
    const again = await at.createTransfers([plain, retired]);
    expect(again.map(({ status }) => status)).toEqual(['exists_archived', 'id_too_old']);
    expect(await at.lookupTransfers([kept[0]!.id, held.id])).toHaveLength(2);
    await expect(at.lookupTransfers([plain.id])).rejects.toThrow('archived');
  };
  await expectArchived(client);
  const prove = `audit prove transfer ${plain.id} ${file('proof')} ${as('ann')}`;
  expect(await refused(prove)).toMatch(/archived.*--backup/s);
  await evenkeel(`${prove} --backup ${place}`);
  const policy = `--policy ${file('bank/policy.txt')}`;
  await evenkeel(`audit verify ${file('proof')} ${policy}`);

  // Working papers open with the balances at the horizon, and list only later transfers.
  await evenkeel(`audit export ${file('books')} ${as('ann')}`);
  await evenkeel(`audit verify ${file('books')} ${policy} --csv ${file('papers')}`);
  const [accounts, transfers] = ['accounts', 'transfers'].map((name) =>
    parse<Record<string, string>>(readFileSync(file(`papers/${name}.csv`)), {
      columns: true,
      bom: true,
    }),
  );
  const cents = (amount = ''): bigint => BigInt(amount.replace('.', ''));
  const payer = accounts!.find(({ account }) => BigInt(account!) === a)!;
  const paid = transfers!
    .filter(({ debit_account: id, sides }) => id === payer.account && sides !== 'credit')
    .reduce((sum, { posted }) => sum + cents(posted), 0n);
  expect(cents(payer.opening)).toBeGreaterThanOrEqual(8_000n * 3n);
  expect(paid).toBeGreaterThan(0n);
  expect(cents(payer.closing)).toBe(cents(payer.opening) + paid);

  // The new server gets a snapshot with a base, and must then cosign in place of server 1.
  cluster.kill(2, 'SIGKILL', { hold: true });
  await until('server 2 to end', WAIT_MS, () => !cluster.server(2).pid);
  const [one, two, three] = cluster.servers.map(({ folder }) => folder) as [string, string, string];
  rmSync(join(two, 'data'), { recursive: true });
  mkdirSync(join(two, 'data'));
  const words = `member replace 2 --config ${configFileOf(two)} ${as('ann')}`.split(' ');
  const replace = new Command(onTestFinished, words);
  await replace.says('stderr', /start server 4 now/, WAIT_MS);
  const four = await serve(configFileOf(two));
  expect((await replace.ended).code, replace.stderr).toBe(0);
  expect(four.stderr).toMatch(/snapshot/);
  cluster.kill(1, 'SIGKILL', { hold: true });
  const next = await backup();
  const folder = readdirSync(place).find((name) => name.includes(`-${next.epoch}-`))!;
  expect(readFileSync(join(place, folder, 'checkpoint'), 'utf8')).toContain('server-4');
  await cluster.restart(1);

  await client.enableRights({ fourEyes: true });
  const made = await json(`backup ${place} --base`);
  await client.reportFeed(`evenkeel@${file('slow')}`, BigInt(Date.now()) * 1_000_000n);
  await expect(client.archive({ ...made.horizon, rules: [] })).rejects.toThrow('goes_back');
  const second = `${archive(next.time)} --confirm ${made.horizon.baseHash.slice(0, 12)}`;
  expect(await refused(second)).toMatch(/Another administrator.*access approve 1/s);
  expect((await client.topology()).archive!.epoch).toBe(cut.epoch);
  expect(await evenkeel(`access approve 1 ${as('bob')}`)).toContain(`rows up to ${next.time}`);
  await untilDeleted(next.epoch);
  expect((await client.grants()).waiting).toEqual([]);
  await expect(asked({})).rejects.toThrow('horizon_goes_back');
  const log = await evenkeel(`access log ${as('ann')}`);
  expect(log).toMatch(new RegExp(`cert:ann.*Archive.*rows up to ${cut.time}`));
  expect(log).toMatch(new RegExp(`cert:bob.*Approve.*rows up to ${next.time}`));

  isLoading = false;
  await load;
  const balances = [-3n * rounds, rounds, rounds, rounds];
  const expectWhole = async (at: EvenkeelClient): Promise<void> => {
    expect(await balancesOf(at, [a, b, c, d])).toEqual(balances);
    expect((await at.topology()).archive).toMatchObject({ epoch: next.epoch, problems: [] });
    await expectArchived(at);
  };
  await expectWhole(client);
  await backup();
  await until('equal digests', WAIT_MS, async () => areCaughtUp(await views()));
  four.signal('SIGKILL');
  await four.ended;
  for (const server of [1, 3]) cluster.kill(server, 'SIGKILL', { hold: true });
  await until('the servers to end', WAIT_MS, () => cluster.servers.every(({ pid }) => !pid));
  const books = [one, two, three].flatMap((path) => booksFilesOf({ folder: path }, UNITS));
  for (const path of books) expect(verifyBooks(path, () => {}).difference).toBeNull();
  await evenkeel(`verify-books ${books[UNITS]}`);

  await evenkeel(`restore ${place} --into ${file('restored')}`);
  const restored = await startCluster(onTestFinished, file('restored'), SETTINGS);
  const reopened = connect(onTestFinished, restored.addresses);
  await expectWhole(reopened);
  const foreign = `archive --before ${next.time} --backup ${place} --servers ${restored.addresses[0]}`;
  expect(await refused(foreign)).toContain('backup_foreign');
  await restored.stop();

  const promote = `promote --config ${configFileOf(three)}`;
  const { confirmation } = await json(promote);
  const { report } = (await json(`${promote} --confirm ${confirmation} --reason flood`)).files;
  await serve(configFileOf(three));
  const successor = as('ann', addresses[2]);
  await expectWhole(lone[2]!);
  const salvaged = await evenkeel(`salvage ${one} ${two} --report ${report} ${successor}`);
  expect(salvaged).toMatch(/^present/m);
  expect(salvaged).not.toMatch(/^(missing|different) /m);
  await evenkeel(`backup ${file('anew')} --copy-base ${place}`);
  await evenkeel(`backup ${file('anew')} ${successor}`);
  await evenkeel(`backup ${file('anew')} --verify`);
}, 480_000);

test('no horizon passes an open day, and a day that one has passed is closed from the backup', async () => {
  // The server runs in this process, and so by this clock. It is about noon in this zone.
  const realNow = Date.now;
  let daysAgo = 3;
  vi.spyOn(Date, 'now').mockImplementation(() => realNow() - daysAgo * DAY_MS);
  onTestFinished(() => void vi.restoreAllMocks());
  const hours = new Date().getUTCHours() - 12;
  const timeZone = `Etc/GMT${hours < 0 ? '' : '+'}${hours}`;
  const first = Math.floor(Date.now() / DAY_MS);
  const firstDay = formatDay(first);
  const settings = { administrators: [ROOT, 'cert:bob'], archive: { minimumDays: 0 } };
  const cluster = await GuardedCluster.start(1, settings);
  onTestFinished(() => cluster.remove());
  for (const role of ['reader', 'writer', 'operator', 'auditor'] as const)
    await cluster.grant('local', role);
  const client = connect(onTestFinished, cluster.addresses);
  const servers = `--servers ${cluster.addresses[0]}`;
  const fields = { firstDay, timeZone, terms: [{ ...TERMS, from: firstDay }] };
  const [forgotten, twin] = [
    await newBank(client, 7_001, fields),
    await newBank(client, 7_002, fields),
  ];
  const live = async (amount: bigint): Promise<void> => {
    for (const { institution, lend } of [forgotten, twin]) {
      const loan = await lend(amount);
      await client.transfer(
        loan.transfer(99, institution.own('cash'), loan.account('current'), 7_00n),
      );
    }
  };
  await live(1_000_00n);
  daysAgo = 2;
  await live(2_000_00n);
  daysAgo = 1;
  await live(4_000_00n);
  await closeEndedDays([twin.institution], Date.now());
  const broken = await newBank(client, 7_003, fields);
  await broken.institution.controlRecords.enter(first, 'x', timeZoneEntries('Nowhere'));
  const root = tempFolder(onTestFinished);
  const place = join(root, 'backup');
  await evenkeel(`backup ${place} ${servers}`);
  const { horizon } = await json(`backup ${place} --base --keep-ids`);

  // These administrators may read no ledger.
  const [ann, bob] = [await cluster.as(ROOT), await cluster.as('cert:bob')];
  const archive = (...ignoredLedgers: number[]) =>
    ann.call(Cluster.method.archive, { horizon: JSON.stringify(horizon), ignoredLedgers });
  const dayOpen = /^FAILED_PRECONDITION day_open: \D* for ledger 7001, or skip \D*$/;
  await expect(archive()).rejects.toThrow(dayOpen);
  await expect(archive(7_003)).rejects.toThrow(dayOpen);
  await expect(archive(7_001)).rejects.toThrow(/day_open: .* of ledger 7003 can't be read/);
  await cluster.grant('local', 'administrator');
  const plan = `archive --before ${horizon.epoch} --backup ${place} --dry-run ${servers}`;
  expect(await evenkeel(`${plan} --ignore-ledger 7001`, 1)).toContain('ledger 7003');
  expect(await evenkeel(`${plan} --ignore-ledger 7001 --ignore-ledger 7003`)).toMatch(
    /Ledger 7003 can then close.*--confirm/s,
  );
  await ann.call(Access.method.enableRights, { keepLocal: true, fourEyes: true });
  // A request that release 0.3.0 has stored was not checked against the days.
  vi.spyOn(Archiving.prototype, 'check').mockResolvedValueOnce(true);
  await expect(archive()).rejects.toThrow('approval_needed');
  const approve = (number: number) => bob.call(Access.method.approve, { number });
  await expect(approve(1)).rejects.toThrow(dayOpen);
  await live(500_00n);
  await evenkeel(`backup ${place} ${servers}`);
  await expect(archive(7_001, 7_003)).rejects.toThrow('approval_needed');
  expect(await evenkeel(`access list ${servers}`)).toContain('open days of the ledgers 7001, 7003');
  expect(await evenkeel(`access log ${servers}`)).toMatch(/Archive.*of the ledgers 7001, 7003/);
  await approve(2);
  await until('the horizon', WAIT_MS, async () => {
    return (await client.topology()).archive!.adoptedUnitIds.length === 2;
  });

  daysAgo = 0;
  const { status } = await (await cluster.as('local')).call(Bank.method.closeDay, {
    ledger: 7_001,
    day: firstDay,
  });
  expect(status).toBe(BankStatus.ARCHIVED);
  const failure = await evenkeel(`day close --all ${servers}`, 1);
  expect(failure).toContain(`archived: bank-7001 can't close ${firstDay}`);
  expect(await twin.institution.today()).toBe(first + 3);

  const other = await GuardedCluster.start(1, { administrators: [] });
  onTestFinished(() => other.remove());
  const foreign = connect(onTestFinished, other.addresses);
  await newBank(foreign, 7_001, fields);
  await expect(closeArchivedDays(forgotten.institution, foreign)).rejects.toThrow(
    'other transfers',
  );
  await evenkeel(`restore ${place} --from 0 --into ${join(root, 'restored')}`);
  const restored = await startCluster(onTestFinished, join(root, 'restored'), SETTINGS, {
    units: 2,
  });
  await evenkeel(
    `day close --institution bank-7001 --restored ${restored.addresses.join()} ${servers}`,
  );
  const booksOf = async ({ institution }: typeof twin) => {
    const days = await Promise.all(
      [0, 1, 2].map((i) => institution.controlRecords.closed(first + i)),
    );
    const { creditsPosted } = await client.accountBalance(institution.own('interestIncome'));
    const balances = days.map((day) =>
      day.balances.filter(({ code }) => [1010, 1110, 2010].includes(code)),
    );
    return { cuts: days.map(({ cuts }) => cuts), balances, interest: creditsPosted };
  };
  expect(await booksOf(forgotten)).toEqual({ ...(await booksOf(twin)), interest: 11_50n });
  expect(await forgotten.wrong()).toEqual([]);
}, 240_000);

test('nothing is archived by a server of 0.3.0, or without an audit log', async ({ skip }) => {
  const lack = whyNoRelease(RELEASE_0_3);
  skip(lack !== null, lack!);
  const root = tempFolder(onTestFinished);
  const command = [...unpackRelease(RELEASE_0_3, join(root, 'old')), 'server'];
  const cluster = await startCluster(onTestFinished, join(root, 'bank'), {}, { command });
  const [upgraded, old] = cluster.addresses as [string, string];
  const archive = `archive --before 2020-01-01 --backup ${root} --servers`;
  expect(await evenkeel(`${archive} ${old}`, 1)).toContain('release_too_old');

  await evenkeel(`feed ${join(root, 'lake')} --until now --servers ${old}`);
  await evenkeel(`status --servers ${old}`);

  for (const { id } of cluster.servers) cluster.kill(id, 'SIGKILL', { hold: true });
  await until('all servers to end', WAIT_MS, () => cluster.servers.every(({ pid }) => !pid));
  await Promise.all(
    cluster.servers.map(({ folder }) =>
      serve(configFileOf(folder), { EVENKEEL_AUDIT_ENABLED: 'false' }),
    ),
  );
  const client = connect(onTestFinished, [upgraded]);
  expect(await evenkeel(`${archive} ${upgraded}`, 1)).toContain('audit_off');
  await expect(client.archive(horizonAt(1, 1_000))).rejects.toThrow('audit_off');
}, 120_000);
