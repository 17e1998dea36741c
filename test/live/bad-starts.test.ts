import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import {
  cpSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { join } from 'node:path';
import Database from 'better-sqlite3';
import { beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { id } from '../../client/index.ts';
import { freePorts, isFree } from '../../live/cluster/free-ports.ts';
import { until } from '../../live/until.ts';
import { FORMAT_VERSION, readMeta, writeMeta } from '../../server/books/file/schema.ts';
import { connect, startBalancedCluster, startCluster } from './support/cluster.ts';
import { Command, EVENKEEL, run } from './support/command.ts';
import { forFile, tempFolder } from './support/defer.ts';
import { folderDigest } from './support/folder-digest.ts';
import { serversIn } from './support/processes.ts';

const OTHER_CLUSTER = '0123456789abcdef0123456789abcdef';

interface Config {
  clusterId: string;
  server: number;
  zone?: string;
  dataDir: string;
  listen?: string;
  peerListen?: string;
  units: number;
  zones: { name: string; city: string; leaderWeight: number }[];
  servers: { id: number; zone: string; address: string; peerAddress: string }[];
  [more: string]: unknown;
}

const home = tempFolder(forFile());
/** A cluster's folder with some money in it; each test works on its own copy. */
const original = join(home, 'original');

beforeAll(async () => {
  const cleanups: (() => void | Promise<void>)[] = [];
  const cluster = await startCluster((cleanup) => cleanups.push(cleanup), original);
  const client = connect((cleanup) => cleanups.push(cleanup), [cluster.server(1).address]);
  const accounts = [id(), id()].map((account) => ({ id: account, ledger: 978, code: 1 }));
  await client.createAccounts(accounts);
  const [debitAccountId, creditAccountId] = accounts.map((account) => account.id);
  await client.transfer({
    id: id(),
    debitAccountId: debitAccountId!,
    creditAccountId: creditAccountId!,
    amount: 1n,
    ledger: 978,
    code: 1,
  });
  for (const cleanup of cleanups.reverse()) await cleanup();
});

/** A copy of the cluster's folder, and server 1's configuration for it on ports that are free. */
async function copy(): Promise<{ root: string; config: Config }> {
  const root = join(tempFolder(onTestFinished), 'cluster');
  cpSync(original, root, { recursive: true });
  const config = JSON.parse(readFileSync(join(root, 'hz1-1', 'config.json'), 'utf8')) as Config;
  config.dataDir = join(root, 'hz1-1', 'data');
  // A wrong id would be found in the certificate first, and any address would be allowed.
  delete config.tls;
  const ports = await freePorts(6);
  config.servers.forEach((server, i) => {
    server.address = `127.0.0.1:${ports[2 * i]}`;
    server.peerAddress = `127.0.0.1:${ports[2 * i + 1]}`;
  });
  return { root, config };
}

function startServer(config: unknown): ReturnType<typeof run> {
  const file = join(tempFolder(onTestFinished), 'server.json');
  writeFileSync(file, typeof config === 'string' ? config : JSON.stringify(config));
  return run(onTestFinished, ['server', '--config', file]);
}

function start(config: Config): Command {
  const file = join(tempFolder(onTestFinished), 'server.json');
  writeFileSync(file, JSON.stringify(config));
  return new Command(onTestFinished, ['server', '--config', file]);
}

/**
 * Servers 2 and 3 on their own folders; made to forget that they ever met server 1, if the test
 * asks for that.
 */
function startOthers(root: string, config: Config, forget?: 'forget server 1'): void {
  for (const [i, zone] of ['hz2-2', 'sh1-3'].entries()) {
    const dataDir = join(root, zone, 'data');
    const known = join(dataDir, 'peer-disks.json');
    const { 1: first, ...others } = JSON.parse(readFileSync(known, 'utf8')) as Record<
      string,
      string
    >;
    expect(first).toMatch(/^[0-9a-f]{32}$/);
    if (forget !== undefined) {
      writeFileSync(known, JSON.stringify(others));
      rmSync(join(dataDir, 'histories.json'));
    }
    start({ ...config, server: i + 2, dataDir });
  }
}

/** Starts a server that must refuse: exit code, message, and the folder as it was. */
async function expectRefused(root: string, config: unknown, ...messages: string[]): Promise<void> {
  const before = folderDigest(root);
  const { code, stdout, stderr } = await startServer(config);
  for (const message of messages) expect(stderr).toContain(message);
  expect(stderr).not.toMatch(/^\s+at /m);
  expect(stdout).toBe('');
  expect(code).toBe(1);
  expect(folderDigest(root)).toEqual(before);
}

describe.each([
  [
    'that SQLite cannot read',
    "can't be opened",
    (file: string) => writeFileSync(file, readFileSync(file).fill(0x77, 100, 8_000)),
  ],
  [
    'with a damaged row',
    'table account_row',
    (file: string) =>
      void new Database(file)
        .exec(`INSERT INTO account_row (id, row) VALUES (x'01', zeroblob(144))`)
        .close(),
  ],
])('books %s', (_, cause, damage) => {
  test('are fetched again from another server', async () => {
    const { root, config } = await copy();
    const file = join(config.dataDir, 'books', 'unit-1.sqlite');
    damage(file);
    startOthers(root, config);
    const server = start(config);
    await until('the new books', 60_000, () =>
      Boolean(lstatSync(file, { throwIfNoEntry: false })?.isSymbolicLink()),
    );
    expect(server.stderr).toContain(cause);
  });

  test('are refused by the only server of a cluster', async () => {
    const { root, config } = await copy();
    const [zones, servers] = [config.zones.slice(0, 1), config.servers.slice(0, 1)];
    const alone = { ...config, zones, servers, dataDir: join(root, 'alone') };
    const first = start(alone);
    await until('the start', 60_000, () => first.stdout !== '');
    first.signal('SIGTERM');
    await first.ended;
    const file = join(alone.dataDir, 'books', 'unit-1.sqlite');
    damage(file);
    const before = readFileSync(file);
    const { code, stderr } = await startServer(alone);
    for (const part of ['books_rotten', file, cause]) expect(stderr).toContain(part);
    expect(code).toBe(1);
    expect(readFileSync(file).equals(before)).toBe(true);
  });
});

describe('a server refuses a data folder, and changes nothing in it', () => {
  test('of another zone', async () => {
    const { root, config } = await copy();
    config.servers[0]!.zone = 'hz2';
    config.servers[1]!.zone = 'hz1';
    await expectRefused(root, config, 'data_folder_foreign', 'zone hz1', 'this is', 'zone hz2');
  });

  test('of another server', async () => {
    const { root, config } = await copy();
    config.dataDir = join(root, 'sh1-3', 'data');
    await expectRefused(root, config, 'data_folder_foreign', 'server 3', 'this is', 'server 1');
  });

  test('of another cluster', async () => {
    const { root, config } = await copy();
    const { clusterId } = config;
    config.clusterId = OTHER_CLUSTER;
    await expectRefused(root, config, 'data_folder_foreign', clusterId, OTHER_CLUSTER);
  });

  test.each([2, 8])('made with 4 units, when told of %i', async (units) => {
    const { root, config } = await copy();
    config.units = units;
    const message = `made with units 4, but this server's configuration says ${units}`;
    await expectRefused(root, config, `topology_differs: the cluster was ${message}`);
  });

  test('made with a ledger that the configuration defines otherwise', async () => {
    const { root, config } = await copy();
    const ledgers = [{ ledger: 978, currency: 'CZK', scale: 2 }];
    const made = '{"ledger":978,"currency":"EUR","scale":2}';
    await expectRefused(
      root,
      { ...config, ledgers },
      `topology_differs: the cluster was made with ledger ${made}`,
    );
  });

  test('even a new one, when the others say that the cluster has other units', async () => {
    const { root, config } = await copy();
    startOthers(root, config, 'forget server 1');
    const wrong = start({ ...config, units: 8, dataDir: join(root, 'new') });
    expect((await wrong.ended).code).toBe(1);
    // By the registry, or by a unit that it hears of first.
    expect(wrong.stderr).toMatch(/topology_differs|slots_differ/);
    expect(wrong.stdout).toBe('');
  });

  test('C142 that is empty, when the others know this server with another one', async () => {
    const { root, config } = await copy();
    startOthers(root, config);
    const wiped = start({ ...config, dataDir: join(root, 'new') });
    expect((await wiped.ended).code).toBe(1);
    expect(wiped.stderr).toContain('disk_replaced');
    expect(wiped.stderr).toContain('to add it under a new id');
    expect(wiped.stderr).not.toMatch(/\\n\s+at /);
    expect(wiped.stdout).toBe('');
  });

  test('C142 whose log was deleted, though its books are there', async () => {
    const { root, config } = await copy();
    const folder = join(config.dataDir, 'log');
    for (const name of readdirSync(folder)) rmSync(join(folder, name));
    await expectRefused(root, config, 'log_lost', "a new id with 'evenkeel member replace'");
  });

  test('C142 whose log and books were deleted, though all were down', async () => {
    const { root, config } = await copy();
    for (const name of ['log', 'books']) rmSync(join(config.dataDir, name), { recursive: true });
    startOthers(root, config);
    const wiped = start(config);
    expect((await wiped.ended).code).toBe(1);
    expect(wiped.stderr).toContain('disk_replaced');
  });

  test('of a future version, by its identity', async () => {
    const { root, config } = await copy();
    const file = join(config.dataDir, 'identity.json');
    const identity = JSON.parse(readFileSync(file, 'utf8')) as { formatVersion: number };
    const version = identity.formatVersion;
    writeFileSync(file, JSON.stringify({ ...identity, formatVersion: version + 1 }));
    rmSync(join(config.dataDir, 'identity-copy.json'));
    const messages = [`format ${version + 1}`, `format ${version}`];
    await expectRefused(root, config, 'data_folder_foreign', ...messages);
  });

  test('with books of a future version', async () => {
    const { root, config } = await copy();
    const file = join(config.dataDir, 'books', 'unit-1.sqlite');
    const books = new Database(file);
    // With a wrong checksum, the number would be a flipped bit.
    writeMeta(books, { ...readMeta(books), formatVersion: FORMAT_VERSION + 1 });
    books.pragma('wal_checkpoint(TRUNCATE)');
    books.close();
    await expectRefused(
      root,
      config,
      `${file} has books of format ${FORMAT_VERSION + 1}, this release reads format ${FORMAT_VERSION}`,
    );
  });

  test("that has lost its record of its peers' disks", async () => {
    const { root, config } = await copy();
    const file = join(config.dataDir, 'peer-disks.json');
    rmSync(file);
    mkdirSync(file);
    await expectRefused(root, config, `${file} can't be read`);
  });

  test("with somebody else's files", async () => {
    const { root, config } = await copy();
    config.dataDir = join(root, 'hz1-1');
    await expectRefused(root, config, 'data_folder_foreign', 'identity.json', 'nobody knows');
  });

  test('that a running server holds, which goes on', async () => {
    const dataDir = join(tempFolder(onTestFinished), 'cluster');
    const cluster = await startBalancedCluster(onTestFinished, dataDir);
    const { folder } = cluster.server(1);
    const config = JSON.parse(readFileSync(join(folder, 'config.json'), 'utf8')) as Config;
    const [listen, peerListen] = await freePorts(2);
    config.listen = `127.0.0.1:${listen}`;
    config.peerListen = `127.0.0.1:${peerListen}`;
    const { code, stderr } = await startServer(config);
    expect(stderr).toContain(`data_folder_locked: ${join(folder, 'data')} is in use`);
    expect(code).toBe(1);
    expect(cluster.servers.map(({ state }) => state)).toEqual(['ready', 'ready', 'ready']);
    const client = connect(onTestFinished, [cluster.server(1).address]);
    const [result] = await client.createAccounts([{ id: id(), ledger: 978, code: 1 }]);
    expect(result!.status).toBe('created');
  });
});

const UNSHARE = ['unshare', '--pid', '--fork'];
const canUnshare = spawnSync(UNSHARE[0]!, [...UNSHARE.slice(1), 'true']).status === 0;

test.skipIf(!canUnshare)(
  'process 1 reads a file given as /dev/fd/3 (needs root, and unshare)',
  () => {
    const file = join(tempFolder(onTestFinished), 'book.csv');
    writeFileSync(file, 'one,two\n');
    const command = [...UNSHARE, '--mount-proc', ...EVENKEEL, 'replay', '/dev/fd/3'];
    const { status, stderr } = spawnSync('sh', ['-c', 'exec "$@" 3<"$0"', file, ...command]);
    expect([status, stderr.toString()]).toEqual([2, expect.stringContaining('among "one", "two"')]);
  },
);

describe.skipIf(!canUnshare)('SIGTERM to process 1 (needs root, and unshare)', () => {
  const asProcessOne = (...args: string[]) =>
    new Command(onTestFinished, args, {}, undefined, [...UNSHARE, ...EVENKEEL]);

  async function terminate({ pid, ended }: Command): Promise<number | null> {
    process.kill(Number(readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8')), 'SIGTERM');
    return (await ended).code;
  }

  test('ends a server that is still opening its books', async () => {
    const { root, config } = await copy();
    const books = new Database(join(config.dataDir, 'books', 'unit-1.sqlite'), {
      fileMustExist: true,
    });
    onTestFinished(() => void books.close());
    books.exec('PRAGMA locking_mode = EXCLUSIVE; BEGIN EXCLUSIVE');
    const file = join(root, 'server.json');
    writeFileSync(file, JSON.stringify(config));
    const server = asProcessOne('server', '--config', file);
    await server.says('stderr', /another program has locked/, 60_000);
    expect(await terminate(server)).toBe(0);
  });

  test('ends a command that sets no handler', async () => {
    const silent = createServer((socket) => socket.on('error', () => {}).resume());
    onTestFinished(() => void silent.close());
    await once(silent.listen(0, '127.0.0.1'), 'listening');
    const { port } = silent.address() as AddressInfo;
    const command = asProcessOne(
      'ledger',
      'list',
      '--servers',
      `127.0.0.1:${port}`,
      '--wait',
      '30',
    );
    await Promise.race([once(silent, 'connection'), command.ended]);
    expect(await terminate(command)).toBe(143);
  });
});

describe('evenkeel up refuses a folder, and changes nothing in it', () => {
  async function expectUpRefused(
    root: string,
    args: readonly string[],
    ...messages: string[]
  ): Promise<void> {
    const before = folderDigest(root);
    const end = await run(onTestFinished, ['up', '--data', root, ...args]);
    for (const message of messages) expect(end.stderr).toContain(message);
    expect(end.code).toBe(1);
    expect(end.stdout).toBe('');
    expect(folderDigest(root)).toEqual(before);
    expect(serversIn(root)).toEqual([]);
  }

  test('made with another --units', async () => {
    const { root } = await copy();
    const message = `data_folder_foreign: ${root} was made with 4 units, not 8`;
    await expectUpRefused(root, ['--units', '8'], message);
  });

  test('of a future version', async () => {
    const { root } = await copy();
    const file = join(root, 'cluster.json');
    const cluster = JSON.parse(readFileSync(file, 'utf8')) as { version: number };
    writeFileSync(file, JSON.stringify({ ...cluster, version: cluster.version + 1 }));
    await expectUpRefused(root, [], 'data_folder_foreign', `version ${cluster.version + 1}`);
  });

  test('with --units that are no number, exit code 2', async () => {
    const dataDir = join(tempFolder(onTestFinished), 'new');
    const end = await run(onTestFinished, ['up', '--data', dataDir, '--units', 'many']);
    expect(end.stderr).toContain('--units');
    expect(end.code).toBe(2);
    expect(() => folderDigest(dataDir)).toThrow('ENOENT');
  });

  test('when a port is in use, which it names', async () => {
    const port = 7412;
    if (await isFree(port)) await occupy(port);
    const dataDir = join(tempFolder(onTestFinished), 'data');
    const command = new Command(onTestFinished, ['up', '--data', dataDir]);
    expect((await command.ended).code).toBe(1);
    // Others of its ports may be taken on this machine, and then are named first.
    expect(command.stderr).toMatch(
      /port_in_use: 127\.0\.0\.1:74[01]\d, for (users|peers) of server/,
    );
    expect(command.members()).toEqual([]);
  });
});

async function occupy(port: number): Promise<void> {
  const holder = createServer();
  await new Promise<void>((resolve) => holder.listen(port, '127.0.0.1', resolve));
  onTestFinished(() => void holder.close());
}

describe('a server refuses its configuration', () => {
  test.each(['listen', 'peerListen'] as const)(
    'with a port in use for %s, which it names',
    async (field) => {
      const { root, config } = await copy();
      const [port] = await freePorts(1);
      await occupy(port!);
      config[field] = `127.0.0.1:${port}`;
      await expectRefused(root, config, `can't listen on 127.0.0.1:${port}`);
    },
  );

  test.each(['listen', 'peerListen'] as const)(
    'with an address of the network for %s, unless that is allowed',
    async (field) => {
      const { root, config } = await copy();
      config[field] = '0.0.0.0:7999';
      await expectRefused(root, config, `${field}: 0.0.0.0:7999`, 'allowNonLoopback', 'TLS');
    },
  );

  test('with an address of the network in servers', async () => {
    const { root, config } = await copy();
    config.servers[2]!.address = '192.0.2.1:7403';
    await expectRefused(root, config, 'servers.2.address: 192.0.2.1:7403', 'allowNonLoopback');
  });

  test.each<[string, (config: Config) => void, string]>([
    ['an unknown key', (config) => Object.assign(config, { untis: 4 }), 'untis'],
    [
      'an unknown key inside',
      (config) => Object.assign(config, { consensus: { heartbeat: 50 } }),
      'consensus.heartbeat',
    ],
    ['a wrong type', (config) => Object.assign(config, { units: 'four' }), 'units'],
    [
      'a wrong type in a row',
      (config) => Object.assign(config.servers[1]!, { id: '2' }),
      'servers.1.id',
    ],
    ['a number out of range', (config) => Object.assign(config, { units: 257 }), 'units'],
    ['a field missing', (config) => Reflect.deleteProperty(config, 'dataDir'), 'dataDir'],
  ])('with %s, and names the field', async (_what, change, field) => {
    const { root, config } = await copy();
    change(config);
    await expectRefused(root, config, 'bad_config', `${field}: `);
  });

  test('that is no JSON, or not there, and names the file', async () => {
    const { root } = await copy();
    await expectRefused(root, '{ "units": 4, ', 'bad_config', 'server.json');
    const end = await run(onTestFinished, ['server', '--config', join(root, 'nothing.json')]);
    expect(end.stderr).toContain('nothing.json');
    expect(end.code).toBe(1);
  });
});
