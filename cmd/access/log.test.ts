import { Command } from 'commander';
import { afterEach, expect, it, vi } from 'vitest';
import {
  editLines,
  firstFile,
  newFolder,
  openLog,
  record,
} from '../../server/api/access-log/testing/logs.ts';
import { openDataFolder } from '../../server/system/files/data-folder.ts';
import { register } from './log.ts';

const HOSTILE = 'token:x  10.0.0.1\n\x1b[2J\x9b\u202e';

afterEach(() => {
  vi.useRealTimers();
  vi.restoreAllMocks();
  process.exitCode = undefined;
});

function serverLog(server: number, clusterId = 'a'.repeat(32)) {
  const folder = newFolder();
  openDataFolder(folder, { clusterId, server, zone: 'a', formatVersion: 1 }, [1, 2]).release();
  return openLog(folder);
}

async function twoFolders(): Promise<[string, string]> {
  const [one, two] = [serverLog(1), serverLog(2)];
  vi.setSystemTime('2020-03-01');
  await one.log.write(record());
  await two.log.recordHead('calls', 1, (await one.log.heads()).calls);
  vi.setSystemTime('2020-03-02');
  two.log.countRefusal(record({ who: HOSTILE, outcome: 'denied', detail: '\x1b[H' }));
  await two.log.close();
  vi.setSystemTime('2020-03-03');
  await one.log.write(record({ who: 'cert:bob' }));
  return [one.folder, two.folder];
}

async function run(...args: string[]): Promise<string[]> {
  const printed: unknown[] = [];
  vi.spyOn(process.stdout, 'write').mockImplementation((text) => printed.push(text) > 0);
  vi.spyOn(console, 'log').mockImplementation((text) => printed.push(text));
  vi.spyOn(console, 'error').mockImplementation(() => {});
  const access = new Command().exitOverride();
  register(access);
  await access.parseAsync(['log', '--data', ...args], { from: 'user' });
  return printed.join('').trimEnd().split('\n');
}

it('lists all servers in the order of time, with hostile names as text', async () => {
  const lines = await run(...(await twoFolders()));
  expect(lines.slice(1).map((line) => line.replace(/ +/g, ' '))).toEqual([
    '2020-03-01T00:00:00.000Z 1 cert:ann 127.0.0.1 Seal ok 1',
    '2020-03-02T00:00:00.000Z 2 "token:x 10.0.0.1\\n\\u001b[2J\\u009b\\u202e" 127.0.0.1 Seal denied 1 \\u001b[H',
    '2020-03-03T00:00:00.000Z 1 cert:bob 127.0.0.1 Seal ok 1',
  ]);
});

it('warns of a name without its kind, for which an empty list would mislead', async () => {
  await run(...(await twoFolders()), '--who', 'ann', 'cert:bob', 'local', 'nobody');
  expect(vi.mocked(console.error).mock.calls).toEqual([
    [expect.stringContaining('--who ann matches no caller; write cert:ann')],
  ]);
});

it.each([
  [
    ['--from', '2020-03-02'],
    [HOSTILE, 'cert:bob'],
  ],
  [
    ['--to', '2020-03-02'],
    ['cert:ann', HOSTILE],
  ],
  [
    ['--who', 'cert:bob', '--who', 'cert:ann'],
    ['cert:ann', 'cert:bob'],
  ],
])('filters by %j', async (flags, names) => {
  const lines = await run(...(await twoFolders()), '--json', ...flags);
  expect(lines.map((line) => JSON.parse(line).who)).toEqual(names);
  expect(lines.join('')).toMatch(/^[ -~]+$/);
});

it('reports in `ok` whether the logs are intact', async () => {
  const folders = await twoFolders();
  const verified = async () => JSON.parse((await run(...folders, '--verify', '--json'))[0]!);
  expect(await verified()).toMatchObject({ sound: true, ok: true });
  editLines(firstFile(folders[0]), (lines) => lines.with(0, 'x'));
  expect(await verified()).toMatchObject({ sound: false, ok: false });
});

it('verifies, and fails on damage', async () => {
  const folders = await twoFolders();
  expect(await run(...folders, '--verify')).toEqual([
    'server  chain     has           noted by no other server',
    '1       calls     lines 1 to 2  line 2, since 2020-03-03T00:00:00.000Z',
    '1       refusals  no lines      -',
    '2       calls     no lines      -',
    '2       refusals  line 1        line 1, since 2020-03-02T00:00:00.000Z',
    '',
    'The access logs are intact.',
  ]);
  editLines(firstFile(folders[0]), (lines) => lines.with(0, 'x'));
  expect(await run(...folders, '--verify')).toContain(
    'server 1, calls: line_damaged: line 1 is damaged',
  );
  expect(process.exitCode).toBe(1);
  await expect(run(...folders)).rejects.toThrow('the list is not complete');
});

it('refuses folders that do not belong together, and times the wrong way round', async () => {
  const { folder } = serverLog(1);
  await expect(run(newFolder())).rejects.toThrow('is not a data folder');
  await expect(run(folder, folder)).rejects.toThrow('server 1 is given twice');
  await expect(run(folder, serverLog(2, 'b'.repeat(32)).folder)).rejects.toThrow(
    'different clusters',
  );
  await expect(run(folder, '--from', '2020-03-02', '--to', '2020-03-01')).rejects.toThrow(
    'is after',
  );
});
