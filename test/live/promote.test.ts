import { createHash } from 'node:crypto';
import {
  cpSync,
  existsSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import type { EvenkeelClient, NewTransfer } from '../../client/index.ts';
import { jsonReplacer } from '../../client/json.ts';
import { parseVerifierKey } from '../../ledger/audit/key.ts';
import type { LocalCluster } from '../../live/cluster/local-cluster.ts';
import { until } from '../../live/until.ts';
import { PAGE_BYTES } from '../../server/books/file/connection.ts';
import { DAMAGES, damagePage } from '../../server/books/file/page-damage.ts';
import { verifyBooks } from '../../server/books/verify/verify.ts';
import { ServerProcess } from '../../server/node/process/server-process.ts';
import { loadConfig } from '../../server/system/config/config.ts';
import { clusterIdOf } from '../../server/system/files/data-folder.ts';
import { formerFolderOf } from '../../server/system/files/promoted-folder.ts';
import { configFileOf, secretFileOf } from '../../tools/local/cluster-folder.ts';
import { type PromotionOutcome, promote } from '../../tools/promote/promote.ts';
import { readReport, signersOfReport } from '../../tools/promote/report.ts';
import { booksFileOf, metaOf } from '../../tools/promote/stopped-folder.ts';
import { connect, startCluster, UNITS } from './support/cluster.ts';
import { Command, run } from './support/command.ts';
import { tempFolder } from './support/defer.ts';
import { folderDigest } from './support/folder-digest.ts';
import { EUR, expectAllOk, idIn, payment } from './support/placed-accounts.ts';
import { freePortRange } from './support/ports.ts';
import { RELEASE_0_2, SETTINGS_0_2, unpackRelease, whyNoRelease } from './support/releases.ts';
import { seededRandom } from './support/seed.ts';

const ALL_UNITS = Array.from({ length: UNITS }, (_, i) => i + 1);
const BATCH = 8_000;
const SMALL_LOG = { limits: { segmentBytes: 4 << 20 } };
const REASON = 'flooded\n\u001b[2J "both zones"';

interface Answered {
  readonly transfer: NewTransfer;
  readonly timestamp: bigint;
}

/** Runs a command that must succeed, and gives its stdout. */
async function evenkeel(line: string, ...more: string[]): Promise<string> {
  const end = await run(onTestFinished, [...line.split(' '), ...more]);
  expect(end.code, end.stderr + end.stdout).toBe(0);
  return end.stdout;
}

async function serve(configFile: string): Promise<Command> {
  const server = new Command(onTestFinished, ['server', '--config', configFile]);
  await server.says('stdout', /"ready":true/, 60_000);
  return server;
}

async function kill(cluster: LocalCluster, ...ids: number[]): Promise<void> {
  for (const id of ids) cluster.kill(id, 'SIGKILL', { hold: true });
  await until('the servers to end', 10_000, () => ids.every((id) => !cluster.server(id).pid));
}

async function untilBothLead(cluster: LocalCluster): Promise<void> {
  await until('both near servers to lead', 60_000, async () => {
    const near = (await cluster.statuses()).slice(0, 2);
    return near.every(({ work }) => work.units.filter(({ leads }) => leads).length === UNITS / 2);
  });
}

async function openAccounts(client: EvenkeelClient): Promise<bigint[]> {
  const ids = await Promise.all(ALL_UNITS.map((unit) => idIn(client, unit)));
  expectAllOk(await client.createAccounts(ids.map((id) => ({ id, ledger: EUR, code: 1 }))));
  return ids;
}

/** Books transfers between units without a pause, until the client is closed. */
function startLoad(client: EvenkeelClient, accounts: readonly bigint[]): Answered[] {
  const answered: Answered[] = [];
  const book = async (from: number): Promise<void> => {
    for (let n = 0; ; n += 1) {
      const to = (from + 1 + (n % (UNITS - 1))) % UNITS;
      const note = { text: `第 ${n}`, valueDay: '2026-01-31' };
      const transfer = { ...payment(accounts[from % UNITS]!, accounts[to]!, 1n), note };
      const [result] = await client.createTransfers([transfer]);
      if (result!.ok) answered.push({ transfer, timestamp: result!.timestamp });
    }
  };
  for (let from = 0; from < 2 * UNITS; from += 1) book(from).catch(() => {});
  return answered;
}

/** Copies a server's folder, and returns the configuration file of the copy. */
function copyOf(configFile: string): string {
  const folder = tempFolder(onTestFinished);
  cpSync(dirname(configFile), folder, { recursive: true });
  const config = { ...JSON.parse(readFileSync(configFile, 'utf8')), dataDir: join(folder, 'data') };
  writeFileSync(configFileOf(folder), JSON.stringify(config));
  return configFileOf(folder);
}

const dataOf = (configFile: string): string => join(dirname(configFile), 'data');
const clusterIdIn = (configFile: string): string => loadConfig(configFile, {}, {}).clusterId;

/** The sums in `meta` cover all rows. */
function booksOf(configFile: string): unknown[] {
  const clusterId = clusterIdIn(configFile);
  return ALL_UNITS.map((unit) => {
    const meta = metaOf(dataOf(configFile), unit)!;
    return { ...meta, clusterId: meta.clusterId === clusterId };
  });
}

async function expectRefusal(code: string, configFile: string, confirm: string): Promise<void> {
  const before = folderDigest(dirname(configFile));
  const refused = promote({ configFile, confirm: { code: confirm, reason: REASON } });
  await expect(refused).rejects.toMatchObject({ code });
  expect(folderDigest(dirname(configFile))).toEqual(before);
}

function start(configFile: string): Promise<ServerProcess> {
  const nothing = (): void => {};
  return ServerProcess.start(loadConfig(configFile, {}, {}), nothing, nothing);
}

async function promoteNow(configFile: string): Promise<PromotionOutcome> {
  const { confirmation: code } = (await promote({ configFile })).report;
  return promote({ configFile, confirm: { code, reason: REASON } });
}

async function expectBadInputRefused(configFile: string, code: string): Promise<void> {
  await expectRefusal('confirmation_differs', configFile, '0'.repeat(12));
  const lacking = copyOf(configFile);
  rmSync(booksFileOf(dataOf(lacking), 2));
  await expectRefusal('not_all_units', lacking, code);
  const damaged = copyOf(configFile);
  const log = join(dataOf(damaged), 'log');
  const segment = join(
    log,
    readdirSync(log)
      .sort()
      .find((name) => /\d{4}/.test(name))!,
  );
  writeFileSync(segment, readFileSync(segment).fill(0xa5, 64 << 10, 96 << 10));
  await expectRefusal('log_damaged', damaged, code);
  const superseded = copyOf(configFile);
  const identity = join(dataOf(superseded), 'identity.json');
  writeFileSync(identity, readFileSync(identity, 'utf8').replace('{', '{"superseded":"by one",'));
  await expectRefusal('superseded', superseded, code);
  const otherSecret = copyOf(configFile);
  const secretFile = join(dirname(otherSecret), 'secret');
  writeFileSync(secretFile, '7'.repeat(64));
  const config = { ...JSON.parse(readFileSync(otherSecret, 'utf8')), audit: { secretFile } };
  writeFileSync(otherSecret, JSON.stringify(config));
  await expectRefusal('other_secret', otherSecret, code);
}

/** Gives the books that every promotion of this server ends with. */
async function expectCrashesSurvived(original: string, code: string): Promise<unknown[]> {
  const confirm = { code, reason: REASON };
  const [reference, steps] = [copyOf(original), [] as string[]];
  await promote({ configFile: reference, confirm, onStep: (step) => steps.push(step) });
  const books = booksOf(reference);
  const names = (configFile: string): string[] =>
    Object.keys(folderDigest(dirname(configFile)))
      .filter((name) => !/-(wal|shm)$/.test(name))
      .map((name) => name.replace(/secret-\w+/, 'secret'));
  const formerId = clusterIdOf(dataOf(original));
  const afterRecording = steps.slice(steps.indexOf('recording the promotion') + 1);
  expect(afterRecording.length).toBeGreaterThan(20);
  for (const crashAt of afterRecording) {
    const configFile = copyOf(original);
    const onStep = (step: string): void => {
      if (step === crashAt) throw new Error('crash');
    };
    await expect(promote({ configFile, confirm, onStep }), crashAt).rejects.toThrow('crash');
    await expect(start(configFile)).rejects.toMatchObject({ code: 'promotion_unfinished' });
    // This is what keeps older releases out.
    expect(clusterIdOf(dataOf(configFile)) === formerId).toBe(crashAt === afterRecording[0]);
    expect((await promote({ configFile })).report.confirmation).toBe(code);
    expect((await promote({ configFile, confirm })).state).toBe('promoted');
    expect(booksOf(configFile), crashAt).toEqual(books);
    expect(names(configFile), crashAt).toEqual(names(reference));
    rmSync(dataOf(configFile), { recursive: true });
  }
  return books;
}

/** Kills the command three times while it writes, or until it is too fast for that. */
async function killPromotions(configFile: string, code: string): Promise<void> {
  const line = ['promote', '--config', configFile, '--confirm', code, '--reason', REASON];
  const data = dataOf(configFile);
  const written = () => statSync(join(data, 'identity.json')).mtimeMs;
  for (let kills = 0; kills < 3; kills += 1) {
    const [before, command] = [written(), new Command(onTestFinished, line)];
    let hasEnded = false;
    void command.ended.then(() => {
      hasEnded = true;
    });
    while (written() === before && !hasEnded) await sleep(1);
    await sleep(Math.random() * 60);
    command.signal('SIGKILL');
    await command.ended;
    if (!existsSync(join(data, 'promotion.json'))) return;
  }
}

test('the far server carries on after the first city is killed under load', async () => {
  const root = tempFolder(onTestFinished);
  const cluster = await startCluster(onTestFinished, root, SMALL_LOG, { drill: true });
  await untilBothLead(cluster);
  const client = connect(onTestFinished, cluster.addresses.slice(0, 2));
  const answered = startLoad(client, await openAccounts(client));
  const configFile = configFileOf(cluster.server(3).folder);
  await until('some transfers', 30_000, () => answered.length > 200);
  await cluster.seal(30_000);
  await expect(promote({ configFile })).rejects.toMatchObject({ code: 'server_running' });
  const sealed = answered.length;
  await until('more transfers', 30_000, () => answered.length > sealed + 300);
  // With equal lines all units end at the same moment, and nothing has to be cut.
  await cluster.setLinks([{ from: 1, to: 3, cut: true }]);
  const reached = answered.length;
  await until('transfers beyond the cut', 30_000, () => answered.length > reached + 100);
  await kill(cluster, 3);
  await expectRefusal('former_server_answers', configFile, '0');
  await kill(cluster, 1, 2);
  client.close();

  const before = folderDigest(root);
  expect(Object.keys(before)).toContain('sh1-3/data/books/unit-1.sqlite-wal');
  const proposal = JSON.parse(await evenkeel(`promote --config ${configFile} --json`));
  const code: string = proposal.confirmation;
  expect(proposal).toMatchObject({ state: 'proposed', isLossless: false });
  expect(await evenkeel(`promote --config ${configFile}`)).toMatch(
    new RegExp(`may be lost.*${proposal.resendFromTime}.*can't be fenced.*--confirm ${code}`, 's'),
  );
  expect(folderDigest(root)).toEqual(before);
  await expectBadInputRefused(configFile, code);
  const books = await expectCrashesSurvived(configFile, code);

  const formerConfig = join(root, 'saved.json');
  cpSync(configFile, formerConfig);
  await killPromotions(configFile, code);
  const confirm = `promote --config ${configFile} --confirm ${code}`;
  const { files, clusterId } = JSON.parse(await evenkeel(`${confirm} --json --reason`, REASON));
  expect(booksOf(configFile)).toEqual(books);
  for (const unit of ALL_UNITS) {
    expect(verifyBooks(booksFileOf(dataOf(configFile), unit), () => {}).difference).toBeNull();
  }
  expect(await promoteNow(configFile)).toMatchObject({ state: 'already_promoted' });
  await expect(start(formerConfig)).rejects.toMatchObject({ code: 'folder_promoted' });
  const promoted = folderDigest(root);
  const up = await run(onTestFinished, ['up', '--data', root]);
  expect(up.stderr).toMatch(`folder_promoted: ${dataOf(configFile)} was promoted`);
  expect(up.stderr).toMatch(`evenkeel server --config ${configFile}`);
  expect(folderDigest(root)).toEqual(promoted);
  for (const secret of [files.secret, join(dirname(files.report), 'audit-secret.txt')]) {
    expect(statSync(secret).mode & 0o077).toBe(0);
  }

  const server = await serve(configFile);
  const again = await evenkeel(`${confirm} --reason again`);
  expect(again).toContain(`already promoted to cluster ${clusterId}`);
  expect(again).not.toContain('\u001b');
  const report = readReport(files.report);
  const successor = connect(onTestFinished, [cluster.server(3).address]);
  const isKept = ({ timestamp }: Answered): boolean => timestamp < BigInt(report.resendFrom);
  const kept = answered.filter(isKept).map(({ transfer }) => transfer.id);
  expect(kept.length).toBeGreaterThan(200);
  expect(await successor.lookupTransfers(kept)).toHaveLength(kept.length);
  const latest = answered
    .filter(isKept)
    .slice(-100)
    .map(({ transfer }) => transfer);
  const withNotes = await successor.lookupTransfers(kept.slice(-100), { notes: true });
  expect(withNotes.map(({ note }) => note)).toEqual(latest.map(({ note }) => note));
  const cutOff = readFileSync(files.cutOff, 'utf8').split('\n').slice(0, -1);
  expect(cutOff).toHaveLength(report.cutOff.requests);
  const later = answered.filter((one) => !isKept(one)).map(({ transfer }) => transfer);
  const { transfer: dropped } = JSON.parse(cutOff[0]!);
  const sent = later.find(({ id }) => `${id}` === dropped.id)!;
  expect(dropped).toMatchObject({ amount: '1', creditAccountId: `${sent.creditAccountId}` });
  expect(dropped).toMatchObject({ flags: 0, note: sent.note });
  expect(await successor.lookupTransfers([sent.id])).toEqual([]);
  expectAllOk(await successor.createTransfers(later));

  const at = `--servers ${cluster.server(3).address}`;
  await evenkeel(`trial-balance ${at}`);
  const [formerPolicy, policy] = [join(root, 'policy.txt'), join(root, 'new-policy.txt')];
  writeFileSync(policy, await evenkeel(`audit policy ${at}`));
  const [bundle, since] = [join(root, 'bundle'), `--since ${files.formerCheckpoint}`];
  await evenkeel(`audit export ${bundle} ${since} ${at}`);
  expect(
    await evenkeel(
      `audit verify ${bundle} --policy ${policy} --former-policy ${formerPolicy} ${since}`,
    ),
  ).toMatch(/are unchanged at the start of evenkeel\/.*^VERIFIED$/ms);
  expect(server.stderr).not.toMatch(/"level":"error"|rebuilt/);
  const trusted = [formerPolicy, policy]
    .flatMap((file) => readFileSync(file, 'utf8').match(/(?<=^log )\S+/gm)!)
    .map(parseVerifierKey);
  expect(signersOfReport(report, trusted)).toHaveLength(2);
  expect(() => signersOfReport({ ...report, reason: 'a drill' }, trusted)).toThrow('is wrong');
});

test('a far server with a bad disk is refused, or its successor gives no wrong answer', async () => {
  const cluster = await startCluster(onTestFinished, tempFolder(onTestFinished), SMALL_LOG);
  await evenkeel(`survive city --servers ${cluster.addresses.join()}`);
  const client = connect(onTestFinished, cluster.addresses);
  const accounts = await openAccounts(client);
  const payments = Array.from({ length: 5 * BATCH }, (_, i) =>
    payment(accounts[i % UNITS]!, accounts[(i + 1) % UNITS]!, BigInt(i + 1)),
  );
  const batches = [0, 1, 2, 3, 4].map((i) => payments.slice(i * BATCH, (i + 1) * BATCH));
  for (const batch of batches) expectAllOk(await client.createTransfers(batch));
  const read = async (from: EvenkeelClient): Promise<string> => {
    const rows: unknown[] = await from.lookupAccounts(accounts);
    for (const batch of batches) rows.push(await from.lookupTransfers(batch.map(({ id }) => id)));
    return createHash('sha256').update(JSON.stringify(rows, jsonReplacer)).digest('hex');
  };
  const right = await read(client);
  await cluster.stop();

  const { random } = seededRandom('damage');
  for (let round = 0; round < 8; round += 1) {
    const configFile = copyOf(configFileOf(cluster.server(3).folder));
    const file = booksFileOf(dataOf(configFile), random.pick(ALL_UNITS));
    const below = (end: number) => random.integer(0, end - 1);
    const offset = PAGE_BYTES * below(statSync(file).size / PAGE_BYTES);
    const damage = { kind: random.pick(DAMAGES), offset, pageBytes: PAGE_BYTES, older: [], below };
    const isDamaged = round > 0 && damagePage(file, damage);
    const refusal = await promoteNow(configFile).then(
      () => null,
      (error) => error.code,
    );
    if (refusal !== null) {
      expect([isDamaged, refusal]).toEqual([true, 'books_rotten']);
      continue;
    }
    const server = new Command(onTestFinished, ['server', '--config', configFile]);
    const successor = connect(onTestFinished, [cluster.server(3).address]);
    let found: string | undefined;
    const reading = read(successor).then(
      (digest) => {
        found = digest;
      },
      () => {},
    );
    const isReported = () => isDamaged && /books are corrupt|books_rotten/.test(server.stderr);
    await until('an answer, or a report of the damage', 60_000, () => !!found || isReported());
    // An answer may still follow the report.
    await Promise.race([reading, sleep(2_000)]);
    expect([right, undefined]).toContain(found);
    successor.close();
    server.signal('SIGKILL');
    await server.ended;
  }
}, 300_000);

test('an epoch that only some units have sealed is completed by the successor', async () => {
  const root = tempFolder(onTestFinished);
  const cluster = await startCluster(onTestFinished, root, SMALL_LOG, { drill: true });
  const client = connect(onTestFinished, cluster.addresses.slice(0, 2));
  const [from, to] = await openAccounts(client);
  expectAllOk(await client.createTransfers([payment(from!, to!, 5n)]));
  await untilBothLead(cluster);
  await cluster.seal(30_000);
  await cluster.setLinks([{ from: 1, to: 3, cut: true }]);
  const { epoch } = await client.trialBalance();
  // The units that server 2 leads bring their seals to the far server.
  await sleep(1_000);
  await kill(cluster, 1, 2, 3);
  const configFile = configFileOf(cluster.server(3).folder);
  const outcome = await promoteNow(configFile);
  const epochs = ALL_UNITS.map((unit) => metaOf(dataOf(configFile), unit)!.epoch);
  expect(epochs.filter((sealed) => sealed === epoch)).toHaveLength(UNITS / 2);

  await serve(configFile);
  const at = `--servers ${cluster.server(3).address}`;
  const [policy, bundle] = [join(root, 'new-policy.txt'), join(root, 'bundle')];
  const since = `--since ${'files' in outcome && outcome.files.formerCheckpoint}`;
  writeFileSync(policy, await evenkeel(`audit policy ${at}`));
  await evenkeel(`audit export ${bundle} ${since} ${at}`);
  const policies = `--policy ${policy} --former-policy ${join(root, 'policy.txt')}`;
  expect(await evenkeel(`audit verify ${bundle} ${policies} ${since}`)).toMatch(/^VERIFIED$/m);
});

test('a server of the first city carries on without the far one, and without an audit log', async () => {
  const root = tempFolder(onTestFinished);
  const overrides = { ...SMALL_LOG, audit: { enabled: false } };
  const cluster = await startCluster(onTestFinished, root, overrides);
  rmSync(secretFileOf(root));
  await evenkeel(`survive city --servers ${cluster.addresses.join()}`);
  const client = connect(onTestFinished, cluster.addresses.slice(0, 2));
  const answered = startLoad(client, await openAccounts(client));
  await until('some transfers', 30_000, () => answered.length > 100);
  await kill(cluster, 3);
  const configFile = configFileOf(cluster.server(1).folder);
  // Both zones of the city get to hold the same entries.
  await sleep(1_000);
  await kill(cluster, 1);
  await expectRefusal('former_server_answers', configFile, '0');
  await kill(cluster, 2);
  client.close();
  const outcome = await promoteNow(configFile);
  expect(outcome).toMatchObject({ state: 'promoted', report: { hasSecret: false } });
  await serve(configFile);
  const successor = connect(onTestFinished, [cluster.server(1).address]);
  const ids = answered.map(({ transfer }) => transfer.id);
  expect(await successor.lookupTransfers(ids)).toHaveLength(ids.length);
  expect((await successor.trialBalance()).wrong).toEqual([]);
});

test('a configuration that is mounted like a Kubernetes Secret is kept, and replaced afterwards', async () => {
  const root = tempFolder(onTestFinished);
  const cluster = await startCluster(onTestFinished, root, SMALL_LOG);
  await evenkeel(`survive city --servers ${cluster.addresses.join()}`);
  const client = connect(onTestFinished, cluster.addresses);
  const accounts = await openAccounts(client);
  client.close();
  await kill(cluster, 1, 2, 3);
  const mount = tempFolder(onTestFinished);
  const configFile = join(mount, 'config.json');
  /** The kubelet writes each version into a folder of its own, and links the names. */
  const install = (from: string): void => {
    const version = mkdtempSync(join(mount, '..version-'));
    cpSync(from, version, { recursive: true });
    for (const name of readdirSync(version)) {
      rmSync(join(mount, name), { force: true });
      symlinkSync(join(version, name), join(mount, name));
    }
  };
  const own = tempFolder(onTestFinished);
  const config = JSON.parse(readFileSync(configFileOf(cluster.server(3).folder), 'utf8'));
  const audit = { ...config.audit, secretFile: join(mount, 'secret.txt') };
  writeFileSync(join(own, 'config.json'), JSON.stringify({ ...config, audit }));
  cpSync(secretFileOf(root), join(own, 'secret.txt'));
  install(own);

  const mounted = () => [readdirSync(mount, { recursive: true }), readFileSync(configFile, 'utf8')];
  const before = mounted();
  const proposal = await evenkeel(`promote --config ${configFile} --keep-config`);
  const [, line, code] = /evenkeel (promote .* --confirm (\w+)) --reason/.exec(proposal)!;
  const onStep = (step: string): void => {
    if (step === 'writing the report') throw new Error('crash');
  };
  const confirm = { code: code!, reason: REASON };
  await expect(promote({ configFile, confirm, keepConfig: true, onStep })).rejects.toThrow('crash');
  const [, folder] = /Install the files of (\S+):/.exec(await evenkeel(`${line} --reason flood`))!;
  expect(mounted()).toEqual(before);
  await expect(start(configFile)).rejects.toMatchObject({ code: 'folder_promoted' });
  const { files } = JSON.parse(await evenkeel(`${line} --reason again --json`));
  expect([files.successor, statSync(files.secret).mode & 0o077]).toEqual([folder, 0]);

  install(folder!);
  rmSync(folder!, { recursive: true });
  const { secretFile } = loadConfig(configFile, {}, {}).audit;
  expect(secretFile).toBe(join(mount, basename(files.secret)));
  await serve(configFile);
  const successor = connect(onTestFinished, [cluster.server(3).address]);
  expectAllOk(await successor.createTransfers([payment(accounts[0]!, accounts[1]!, 1n)]));
});

test('a folder of 0.2.0 is promoted, and later so is a server that joins it', async ({ skip }) => {
  const lack = whyNoRelease(RELEASE_0_2);
  skip(lack !== null, lack ?? '');
  const [root, port] = [tempFolder(onTestFinished), await freePortRange(103)];
  const old = unpackRelease(RELEASE_0_2, join(tempFolder(onTestFinished), 'old'));
  const command = [...old, 'server'];
  const cluster = await startCluster(onTestFinished, root, SETTINGS_0_2, { command });
  const client = connect(onTestFinished, cluster.addresses);
  const [from, to] = await openAccounts(client);
  const first = payment(from!, to!, 5n);
  expectAllOk(await client.createTransfers([first]));
  await cluster.stop();
  const configFile = configFileOf(cluster.server(3).folder);
  const saved = join(root, 'saved.json');
  cpSync(configFile, saved);
  await promoteNow(configFile);
  const refused = new Command(onTestFinished, ['server', '--config', saved], {}, root, old);
  await refused.says('stderr', /data_folder_foreign/, 60_000);

  const servers = [await serve(configFile)];
  const at = `--servers ${cluster.server(3).address}`;
  const joining = `init ${root} --join beijing/bj1=127.0.0.1:${port} --json`;
  const { server: joiner, commands } = JSON.parse(await evenkeel(joining));
  const joinerConfig = configFileOf(joiner.folder);
  servers.push(new Command(onTestFinished, ['server', '--config', joinerConfig]));
  for (const line of commands.slice(0, 2)) {
    await evenkeel(`${line.replace(/^evenkeel |'/g, '')} ${at}`);
  }
  const second = payment(from!, to!, 7n);
  const successor = connect(onTestFinished, [cluster.server(3).address]);
  expectAllOk(await successor.createTransfers([second]));
  await evenkeel(`audit export ${join(root, 'held')} --servers ${joiner.address}`);
  for (const server of servers) server.signal('SIGKILL');
  await Promise.all(servers.map(({ ended }) => ended));

  const { report } = await promoteNow(joinerConfig);
  expect(report).toMatchObject({ server: 4, formerServers: [{ id: 3 }] });
  await serve(joinerConfig);
  const third = connect(onTestFinished, [joiner.address]);
  expect(await third.lookupTransfers([first.id, second.id])).toHaveLength(2);
  const [policy, bundle] = [join(root, 'third-policy.txt'), join(root, 'bundle')];
  writeFileSync(policy, await evenkeel(`audit policy --servers ${joiner.address}`));
  const firstFolder = formerFolderOf(dataOf(configFile), clusterIdIn(saved));
  const since = `--since ${join(firstFolder, 'former-checkpoint')}`;
  await evenkeel(`audit export ${bundle} ${since} --servers ${joiner.address}`);
  const policies = `--policy ${policy} --former-policy ${join(root, 'policy.txt')}`;
  expect(await evenkeel(`audit verify ${bundle} ${policies} ${since}`)).toMatch(/^VERIFIED$/m);
});

/** `PROMOTE_ACCOUNTS=1000000` gives the figure of docs/reference/performance.md. */
test('the first transfer follows the confirmation within 15 s', async ({ skip }) => {
  const count = Number(process.env.PROMOTE_ACCOUNTS ?? 0);
  skip(count === 0, 'it is a measurement: set PROMOTE_ACCOUNTS');
  const cluster = await startCluster(onTestFinished, tempFolder(onTestFinished));
  const client = connect(onTestFinished, cluster.addresses.slice(0, 2));
  const accounts = await openAccounts(client);
  for (let first = 1; first <= count; first += BATCH) {
    const ids = Array.from({ length: Math.min(BATCH, count - first + 1) }, (_, i) => first + i);
    const batch = ids.map((id) => ({ id: BigInt(id), ledger: EUR, code: 1 }));
    expectAllOk(await client.createAccounts(batch));
  }
  const answered = startLoad(client, accounts);
  await until('some transfers', 60_000, () => answered.length > 1_000);
  await kill(cluster, 1, 2, 3);
  client.close();
  const configFile = configFileOf(cluster.server(3).folder);
  const { confirmation, units } = JSON.parse(
    await evenkeel(`promote --config ${configFile} --json`),
  );
  const kept = (units as { accounts: number }[]).reduce((sum, unit) => sum + unit.accounts, 0);
  expect(kept).toBeGreaterThan(count);

  const startMs = performance.now();
  await evenkeel(`promote --config ${configFile} --confirm ${confirmation} --reason measured`);
  const promotedMs = performance.now() - startMs;
  await serve(configFile);
  const successor = connect(onTestFinished, [cluster.server(3).address]);
  expectAllOk(await successor.createTransfers([payment(accounts[0]!, accounts[1]!, 1n)]));
  const tookMs = performance.now() - startMs;
  console.log(`promote: ${promotedMs.toFixed(0)} ms; first transfer: ${tookMs.toFixed(0)} ms`);
  expect(tookMs).toBeLessThan(15_000);
});
