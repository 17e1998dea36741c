import { execFileSync, spawnSync } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { expect, onTestFinished, test, vi } from 'vitest';
import { type EvenkeelClient, id } from '../../client/index.ts';
import { SERVER_COMMAND } from '../../cmd/servers/server-command.ts';
import { LocalCluster } from '../../live/cluster/local-cluster.ts';
import { until } from '../../live/until.ts';
import { TOLERANT } from '../../server/system/config/testing/stalls.ts';
import { NodeDisk } from '../../server/system/files/disk.ts';
import { FlushThread } from '../../server/system/files/flush-thread.ts';
import { configFileOf } from '../../tools/local/cluster-folder.ts';
import { connect } from './support/cluster.ts';
import { Command, EVENKEEL } from './support/command.ts';
import { tempFolder } from './support/defer.ts';
import { EUR, expectAllOk, payment } from './support/placed-accounts.ts';

const DISK_MIB = 256;
const LIMITS = { diskReserveBytes: 32 << 20, segmentBytes: 4 << 20 };
const WAIT_MS = 60_000;
const canUnshare = spawnSync('unshare', ['--mount', 'true']).status === 0;

/** Mounts a small tmpfs on `folder`, in a mount namespace that only commands after `enter` see. */
async function privateDisk(folder: string) {
  mkdirSync(folder, { recursive: true });
  const script = `mount -t tmpfs -o size=${DISK_MIB}m,mode=700 disk "$0" && echo mounted && exec sleep 600`;
  const unshare = ['unshare', '--mount', 'sh', '-c', script];
  const holder = new Command(onTestFinished, [folder], {}, undefined, unshare);
  await holder.says('stdout', /mounted/, WAIT_MS);
  const inside = ['--mount', '--target', `${holder.pid}`];
  const ballast = join(folder, 'ballast');
  const append = ['oflag=append', 'conv=notrunc', 'bs=1M', `count=${DISK_MIB}`];
  return {
    enter: ['nsenter', ...inside],
    /** The folder as this process reaches it. */
    path: `/proc/${holder.pid}/root${folder}`,
    fill() {
      const { stderr } = spawnSync('nsenter', [
        ...inside,
        'dd',
        'if=/dev/zero',
        `of=${ballast}`,
        ...append,
      ]);
      expect(stderr.toString()).toContain('No space left');
    },
    free: () => execFileSync('nsenter', [...inside, 'rm', ballast]),
  };
}

/** Opens two accounts, books transfers with notes between them, and returns the last one's id. */
async function book(client: EvenkeelClient): Promise<bigint> {
  const [from, to] = [id(), id()];
  expectAllOk(await client.createAccounts([from, to].map((id) => ({ id, ledger: EUR, code: 1 }))));
  const note = { text: 'rent' };
  const transfers = Array.from({ length: 500 }, () => ({ ...payment(from, to, 1n), note }));
  expectAllOk(await client.createTransfers(transfers));
  return transfers.at(-1)!.id;
}

test.skipIf(!canUnshare)(
  'a server outlasts a disk that is full to the last byte (needs root, and unshare)',
  async () => {
    const cluster = await LocalCluster.create({
      dataDir: tempFolder(onTestFinished),
      units: 4,
      zones: 3,
      command: SERVER_COMMAND,
      overrides: { consensus: TOLERANT, limits: LIMITS },
    });
    const config = configFileOf(cluster.server(1).folder);
    const data = join(cluster.server(1).folder, 'data');
    const disk = await privateDisk(data);
    const evenkeel = (...args: string[]) =>
      new Command(onTestFinished, args, {}, undefined, [...disk.enter, ...EVENKEEL]);
    for (const other of [2, 3])
      new Command(onTestFinished, [
        'server',
        '--config',
        configFileOf(cluster.server(other).folder),
      ]);
    const server = evenkeel('server', '--config', config);
    await server.says('stdout', /"ready":true/, WAIT_MS);
    const own = connect(onTestFinished, [cluster.server(1).address]);
    const others = connect(onTestFinished, cluster.addresses.slice(1));
    const leads = async () =>
      (await others.topology()).units.some((unit) => unit.leaderServerId === 1);
    await until('server 1 to lead', WAIT_MS, leads);

    // The disk fills under load, while the log and the books both have writes to come.
    let isLoaded = true;
    const load = (async () => {
      while (isLoaded) await book(others);
    })();
    await book(others);
    disk.fill();
    await server.says('stderr', /the disk is full: \d+ bytes free/, WAIT_MS);
    await server.says('stderr', /is full, so the books of unit \d wait/, WAIT_MS);
    await until('server 1 to lead nothing', WAIT_MS, async () => !(await leads()));
    isLoaded = false;
    await load;
    const last = await book(others);
    expect((await own.topology()).units[0]!.standstill).toBe('disk full');

    disk.free();
    await server.says('stderr', /are being written again/, WAIT_MS);
    await until('server 1 to lead again', WAIT_MS, leads);
    expect(await own.lookupTransfers([last])).toHaveLength(1);
    await book(own);
    const bundle = join(tempFolder(onTestFinished), 'bundle');
    const audit = evenkeel('audit', 'export', bundle, '--servers', cluster.server(1).address);
    expect(await audit.ended, audit.stderr).toMatchObject({ code: 0 });

    disk.fill();
    await book(others);
    server.signal('SIGTERM');
    expect(await server.ended, server.stderr).toEqual({ code: 0, signal: null });
    expect(server.stderr).not.toMatch(/corrupt|stopping at once/);

    // SQLite can't lock the folder or open the books without some space.
    disk.fill();
    const refused = evenkeel('server', '--config', config);
    expect(await refused.ended).toEqual({ code: 1, signal: null });
    expect(refused.stderr).toMatch(/disk_full.*enlarge the disk/s);
    expect(refused.stderr).not.toMatch(/\bat .*:\d+:\d+/);

    disk.free();
    const verify = evenkeel('verify-books', data);
    expect(await verify.ended, verify.stdout).toMatchObject({ code: 0 });
    await evenkeel('server', '--config', config).says('stdout', /"ready":true/, WAIT_MS);
  },
);

test.skipIf(!canUnshare)(
  'a flush of the log waits for space (needs root, and unshare)',
  async () => {
    const small = await privateDisk(tempFolder(onTestFinished));
    const thread = new FlushThread();
    const disk = new NodeDisk(small.path, null, thread);
    onTestFinished(() => thread.close().then(() => disk.close()));
    await thread.ready;
    const bytes = new Uint8Array(64 << 10).fill(7);
    const flush = (offset: number) =>
      promisify(disk.writeAndSync.bind(disk))('segment', [{ offset, chunks: [bytes] }]);
    await flush(0);
    small.fill();
    await expect(flush(bytes.length)).rejects.toThrow(/^disk_failed: write of segment: ENOSPC/);

    disk.waitsForSpace = true;
    const flushed = flush(bytes.length);
    expect(await Promise.race([flushed, sleep(1_500, 'waits')])).toBe('waits');
    small.free();
    await flushed;
    expect(disk.read('segment', bytes.length, bytes.length)).toEqual(bytes);
    const tryFlush = vi.spyOn(thread, 'tryFlush');
    await flush(0);
    expect(tryFlush).toHaveReturnedWith(true);
  },
);
