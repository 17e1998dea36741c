import { readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { loadCount, openLoad } from '../../bench/runner/load.ts';
import { until } from '../../live/until.ts';
import { connect, startCluster } from './support/cluster.ts';
import { Command, run } from './support/command.ts';
import { tempFolder } from './support/defer.ts';

/** Runs a command that must succeed, and gives its stdout. */
async function evenkeel(line: string, env: Readonly<Record<string, string>> = {}): Promise<string> {
  const end = await run(onTestFinished, line.split(' '), env);
  expect(end.code, end.stderr + end.stdout).toBe(0);
  return end.stdout;
}

test('a base is made again after a kill, and the cuts before it can go', async () => {
  const root = tempFolder(onTestFinished);
  const [place, into] = [join(root, 'backup'), join(root, 'restored')];
  const cluster = await startCluster(onTestFinished, join(root, 'cluster'));
  const clients = [connect(onTestFinished, cluster.addresses)];
  await loadCount(await openLoad(clients, { accounts: 100, crossings: 0.3 }), 20_000);
  const backup = `backup ${place} --servers ${cluster.addresses.join()}`;
  await evenkeel(backup);

  const env = { TMPDIR: tempFolder(onTestFinished) };
  const killed = new Command(onTestFinished, ['backup', place, '--base'], env);
  await until('temporary books', 60_000, () =>
    readdirSync(env.TMPDIR, { recursive: true, encoding: 'utf8' }).some((path) =>
      path.endsWith('.sqlite'),
    ),
  );
  killed.signal('SIGKILL');
  await killed.ended;
  const { epoch } = JSON.parse(await evenkeel(`backup ${place} --base --keep-codes 7 --json`, env));
  expect(readdirSync(env.TMPDIR).filter((name) => name.startsWith('evenkeel-base'))).toEqual([]);
  await evenkeel(backup);
  expect(await evenkeel(`backup ${place} --verify --deep`)).toMatch(/1 bases .* 1 were made anew/);
  for (const folder of (await evenkeel(`backup ${place} --forget-before ${epoch}`))
    .trim()
    .split('\n'))
    rmSync(join(place, folder), { recursive: true });
  await evenkeel(backup);
  expect(JSON.parse(await evenkeel(`restore ${place} --into ${into} --json`))).toMatchObject({
    baseEpoch: epoch,
    dropped: expect.arrayContaining([expect.objectContaining({ what: 'history' })]),
  });
  const copied = await evenkeel(`backup ${place}-2 --copy-base ${place} --from ${epoch}`);
  expect(copied).toMatch(/keeps 1\d\d accounts.* the codes .*7\.\nIt retires the ids from/s);
}, 240_000);
