import {
  chmodSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { ClientError, type ClusterServer, type Topology } from '../../../client/index.ts';
import { LOG_FORMAT_VERSION, Log } from '../../../server/core/log/log.ts';
import { loadConfig } from '../../../server/system/config/config.ts';
import { identityOf, openDataFolder } from '../../../server/system/files/data-folder.ts';
import { NodeDisk } from '../../../server/system/files/disk.ts';
import { configsOf } from '../configs.ts';
import { type ReplaceOptions, replaceServer } from './replace.ts';

const CLUSTER = 'ab'.repeat(16);

/** A registry of three servers, and the files on the machine of the third. */
function world() {
  const root = mkdtempSync(join(tmpdir(), 'evenkeel-replace-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const [file, folder] = [join(root, 'config.json'), join(root, 'data')];
  const server = ['a=10.0.0.1', 'b=10.0.0.2', 'c=10.0.0.3'];
  const flags = { server, units: '1', configDir: root, dataDir: folder, administrator: ['ann'] };
  const written = configsOf(CLUSTER, flags)[2]!;
  writeFileSync(file, JSON.stringify(written));
  chmodSync(file, 0o640);
  mkdirSync(folder);
  const state = {
    servers: [...written.servers] as ClusterServer[],
    removed: [] as number[],
    voters: [1, 2, 3],
    tellsRoster: true,
    /** The process dies at this call, after the call has had its effect. */
    callsLeft: Number.POSITIVE_INFINITY,
  };
  const answer = <T>(value: T): Promise<T> => {
    state.callsLeft -= 1;
    return state.callsLeft < 0 ? Promise.reject(new Error('killed')) : Promise.resolve(value);
  };
  const topology = () => {
    const certNames = state.servers.map(({ certName }) => certName!);
    return {
      clusterId: CLUSTER,
      zones: written.zones,
      servers: state.servers.map((row) => ({ ...row, certName: undefined })),
      units: [{ voters: state.voters, standbys: [] }],
      roster: state.tellsRoster ? { certNames, removedServerIds: state.removed } : undefined,
    } as unknown as Topology;
  };
  const client = {
    topology: () => answer(topology()),
    grants: () => answer({ waiting: [] }),
    removeServers(ids: readonly number[]) {
      state.servers = state.servers.filter(({ id }) => !ids.includes(id));
      state.removed.push(...ids);
      return answer(undefined);
    },
    addServer(added: ClusterServer) {
      if (state.removed.includes(added.id)) return refuse('server_id_used: take a new id');
      state.servers.push(added);
      return answer(undefined);
    },
  } as unknown as ReplaceOptions['client'];
  const replace = (formerId = 3, changes: Partial<ReplaceOptions> = {}) =>
    replaceServer({
      client,
      progress: { step() {}, update() {}, note() {} },
      timeoutMs: 5_000,
      formerId,
      file,
      config: loadConfig(file, {}, {}),
      folder,
      probe: () => Promise.resolve(null),
      ...changes,
    });
  const ids = () => state.servers.map(({ id }) => id);
  return { file, folder, written, state, client, topology, replace, ids };
}

function refuse(text: string): Promise<never> {
  return Promise.reject(new ClientError('failed_precondition', text));
}

/** Leaves what a start of this server does, with an entry if a leader has sent one. */
async function run(path: string, server: number, hasEntry: boolean): Promise<void> {
  const identity = { clusterId: CLUSTER, server, zone: 'c', formatVersion: LOG_FORMAT_VERSION };
  const folder = openDataFolder(path, identity, []);
  const disk = new NodeDisk(join(path, 'log'));
  const log = Log.open(disk, identity, { segmentBytes: 1 << 16, cacheBytes: 1 << 16 });
  if (hasEntry) log.append(0, [{ index: 1, term: 1, kind: 1, payload: new Uint8Array(4) }]);
  log.setHardState(0, { term: 1, vote: 0, commit: 0 });
  await new Promise((resolve) => log.flush(resolve));
  while (disk.busy) await sleep(1);
  disk.close();
  folder.release();
}

test('a run that is killed at any call is completed by the next one', async () => {
  for (let calls = 0, wasKilled = true; wasKilled; calls += 1) {
    const { file, written, state, replace } = world();
    state.callsLeft = calls;
    await replace().catch((error: Error) => expect(error.message).toBe('killed'));
    wasKilled = state.callsLeft < 0;
    state.callsLeft = Number.POSITIVE_INFINITY;
    expect(await replace()).toBe(4);
    const servers = written.servers.map((row) => (row.id === 3 ? { ...row, id: 4 } : row));
    expect([state.servers, state.removed]).toEqual([servers, [3]]);
    const rewritten = JSON.parse(readFileSync(file, 'utf8'));
    expect(rewritten).toEqual({ ...written, server: 4, join: true, servers });
    expect(statSync(file).mode & 0o777).toBe(0o640);
  }
});

test('files left by a refused start are set aside, and the new server takes the folder', async () => {
  const { folder, replace } = world();
  await run(folder, 3, false);
  await replace();
  const aside = readdirSync(folder).find((name) => name.startsWith('former-server-3-'))!;
  expect(readdirSync(join(folder, aside)).sort()).toEqual([
    'identity-copy.json',
    'identity.json',
    'log',
  ]);
  await run(folder, 4, true);
  expect(await replace()).toBe(4);
  expect(identityOf(folder)?.server).toBe(4);
});

test('kept data ends up in one subfolder, also after an interrupted move', async () => {
  const { folder, replace } = world();
  await run(folder, 3, true);
  mkdirSync(join(folder, 'books'));
  const aside = mkdtempSync(join(folder, 'former-server-3-'));
  renameSync(join(folder, 'books'), join(aside, 'books'));
  expect(await replace(3, { keepsData: true })).toBe(4);
  expect(readdirSync(aside).sort()).toEqual([
    'books',
    'identity-copy.json',
    'identity.json',
    'log',
  ]);
  expect(identityOf(folder)).toBeNull();
});

test('nothing changes for a server that has data or answers, or with a wrong id', async () => {
  const { file, folder, topology, replace, ids } = world();
  const before = readFileSync(file, 'utf8');
  const ask = () => Promise.resolve(topology());
  await expect(replace(3, { probe: ask, folder: null })).rejects.toThrow('server_answers');
  await expect(replace(3, { folder: join(folder, 'x') })).rejects.toThrow('data_folder_missing');
  await expect(replace(2)).rejects.toThrow('which is not server 2');
  await expect(replace(9)).rejects.toThrow('member_unknown');
  writeFileSync(join(folder, 'notes'), '');
  await expect(replace()).rejects.toThrow('data_present');
  rmSync(join(folder, 'notes'));
  await run(folder, 3, true);
  await expect(replace()).rejects.toThrow('data_present');
  expect([ids(), readFileSync(file, 'utf8')]).toEqual([[1, 2, 3], before]);
});

test('a successor that has lost its disk too is never started under its id', async () => {
  const { file, written, state, replace, ids } = world();
  await replace();
  state.voters = [1, 2, 4];
  await expect(replace()).rejects.toThrow("run 'evenkeel member replace 4'");
  // The first configuration comes back with the machine's other files.
  writeFileSync(file, JSON.stringify(written));
  await expect(replace()).rejects.toThrow('disk_replaced');
  expect(await replace(4)).toBe(5);
  expect([ids(), loadConfig(file, {}, {}).server]).toEqual([[1, 2, 5], 5]);
});

test.each([true, false])('no id is used again (roster: %s)', async (tellsRoster) => {
  const { file, state, replace } = world();
  Object.assign(state, { removed: [4, 5], tellsRoster });
  expect(await replace()).toBe(6);
  const names = loadConfig(file, {}, {}).servers.map(({ certName }) => certName);
  expect(names).toEqual(['server-1', 'server-2', 'server-3']);
});

test.each(['member_exists: server 4 is a member already', 'approval_needed: request 7 waits'])(
  'the next id is taken if another replacement gets the first (%s)',
  async (refusal) => {
    const { file, state, client, replace, ids } = world();
    const addServer = (added: ClusterServer) => {
      if (added.id !== 4) return client.addServer(added);
      const other = { address: '10.0.0.9:7401', peerAddress: '10.0.0.9:7501', certName: 'other' };
      state.servers.push({ ...added, ...other });
      return refuse(refusal);
    };
    expect(await replace(3, { client: { ...client, addServer } })).toBe(5);
    expect([ids(), loadConfig(file, {}, {}).server]).toEqual([[1, 2, 4, 5], 5]);
  },
);

test("servers that can't commit are named as the cause, and no step is reported as done", async () => {
  const { client, replace } = world();
  const steps: string[] = [];
  const cause = new ClientError('outcome_unknown', 'it may be booked: ask again with the same id');
  const failed = replace(3, {
    client: { ...client, removeServers: () => Promise.reject(cause) },
    progress: { step: (text) => void steps.push(text), update() {}, note() {} },
  });
  await expect(failed).rejects.toMatchObject({
    message: 'the other servers have not confirmed the change',
    cause,
  });
  expect(steps).toEqual(['removing server 3']);
});

test('a rejected request ends the wait, and is not made again', async () => {
  const { client, replace, ids } = world();
  let asked = 0;
  const removeServers = () => {
    asked += 1;
    return refuse('approval_needed: request 7 waits');
  };
  const rejected = replace(3, { client: { ...client, removeServers } });
  await expect(rejected).rejects.toThrow('request_dropped: request 7');
  expect([asked, ids()]).toEqual([1, [1, 2, 3]]);
});
