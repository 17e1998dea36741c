import { readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { accountId, id } from '../../client/index.ts';
import { auditLocations, configFileOf } from '../../tools/local/cluster-folder.ts';
import { connect, startBalancedCluster } from './support/cluster.ts';
import { run } from './support/command.ts';
import { tempFolder } from './support/defer.ts';

const BUDGET_MS = 120_000;
const DAY_MS = 86_400_000;
const PATIENCE = { timeout: 30_000, interval: 200 };

test(
  'a cluster tells how long it lasts, and books on when its memory takes no more accounts',
  async () => {
    const folder = tempFolder(onTestFinished);
    // This is memory for 100 accounts in one unit.
    const first = await startBalancedCluster(onTestFinished, folder, {
      limits: { memoryBytes: 191_200 },
    });
    let client = connect(onTestFinished, first.addresses);
    const party = await client.partyIn(1);
    const ids = Array.from({ length: 101 }, () => accountId(party));
    const create = async (some: bigint[]) => {
      const results = await client.createAccounts(
        some.map((one) => ({ id: one, ledger: 978, code: 1 })),
      );
      return [...new Set(results.map(({ status }) => status))];
    };
    const status = async (addresses: readonly string[], ...flags: string[]) => {
      const { code, stdout } = await run(onTestFinished, [
        'status',
        '--servers',
        addresses.join(),
        ...flags,
      ]);
      expect(code).toBe(0);
      return stdout;
    };
    expect(await create(ids.slice(0, 100))).toEqual(['created']);
    const accounts = async () => (await client.topology()).forecast!.accounts;
    await expect.poll(accounts, PATIENCE).toBe(100);
    const text = await status(first.addresses);
    expect(text).toMatch(/^disk of server \d: growth is not known yet/m);
    expect(text).toMatch(/^memory of server \d: full, new accounts are refused .*100 of 100/m);
    expect([await create([ids[100]!]), await create([ids[0]!])]).toEqual([
      ['memory_full'],
      ['exists'],
    ]);
    const transfers = ids.slice(1, 100).map((creditAccountId) => ({
      ...{ id: id(), debitAccountId: ids[0]!, creditAccountId, amount: 1n, ledger: 978, code: 1 },
    }));
    expect((await client.createTransfers(transfers)).filter(({ ok }) => !ok)).toEqual([]);

    const { dataDir } = auditLocations(folder)[0]!;
    const file = join(dataDir, 'growth.json');
    const stored = () =>
      JSON.parse(readFileSync(file, 'utf8')) as { samples: Record<string, number[][]> };
    await expect
      .poll(() => Object.values(stored().samples).every(({ length }) => length > 0), PATIENCE)
      .toBe(true);
    await first.stop();
    // The replicas of server 1 were empty a day ago.
    const record = stored();
    for (const unit of Object.keys(record.samples))
      record.samples[unit] = [[Date.now() - DAY_MS, 0, 0]];
    writeFileSync(file, JSON.stringify(record));

    const second = await startBalancedCluster(onTestFinished, folder, {
      limits: { memoryBytes: 1_912_000 },
    });
    client = connect(onTestFinished, [second.addresses[0]!]);
    expect(await create([ids[100]!])).toEqual(['created']);
    await expect
      .poll(async () => (await client.topology()).forecast!.measuredMs, PATIENCE)
      .toBeGreaterThan(0);
    const { forecast } = JSON.parse(await status(second.addresses, '--json')).servers[0].topology;
    expect(forecast.memoryDays).toBeCloseTo((1_007 - forecast.accounts) / forecast.accounts, 0);
    expect(forecast.diskBytesPerDay / forecast.replicaBytes).toBeCloseTo(1, 1);
    expect((forecast.diskDays * forecast.diskBytesPerDay) / forecast.diskRoomBytes).toBeCloseTo(1);
    const doctor = await run(onTestFinished, [
      'doctor',
      '--config',
      configFileOf(dirname(dataDir)),
      '--json',
    ]);
    expect(JSON.parse(doctor.stdout).findings).toEqual(
      expect.arrayContaining([
        expect.objectContaining({ check: 'disk_growth', days: expect.any(Number) }),
        expect.objectContaining({ check: 'memory', status: 'warn', days: expect.any(Number) }),
        expect.objectContaining({ check: 'new_replica', seconds: expect.any(Number) }),
      ]),
    );
  },
  BUDGET_MS,
);
