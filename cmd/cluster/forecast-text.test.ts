import { expect, it } from 'vitest';
import type { Forecast } from '../../client/index.ts';
import { forecastLines } from './forecast-text.ts';

const WEEK: Forecast = {
  ...{ measuredMs: 7 * 86_400_000, diskDays: 210.5, diskRoomBytes: 800e9, diskBytesPerDay: 3.8e9 },
  ...{ memoryDays: null, memoryBytes: 16e9, accounts: 3e6, accountsMax: 23e6 },
  ...{ replicaBytes: 190e9, replicaSeconds: 9_500, isReplicaRateMeasured: false },
};

const linesOf = (...servers: (Partial<Forecast> | null)[]) =>
  forecastLines(
    servers.map((own, i) => ({ serverId: i + 1, ...(own && { forecast: { ...WEEK, ...own } }) })),
  );

it('names the server that is worst off in each respect, and no older one', () => {
  expect(linesOf(null)).toEqual([]);
  expect(linesOf(null, { diskDays: 900, replicaSeconds: 20_000 }, { memoryDays: 1_100 })).toEqual([
    'disk of server 3: lasts 210 days at the growth of the last 7 days (800 GB available, 3.8 GB more a day)',
    'memory of server 3: lasts 1,100 days at the growth of the last 7 days (3,000,000 of 23,000,000 accounts in 16 GB)',
    'a new replica of server 2: takes about 6 h (190 GB at an assumed rate)',
  ]);
});

it('distinguishes zero growth from unknown growth', () => {
  expect(linesOf({})[1]).toContain('no growth in the last 7 days');
  expect(linesOf({ measuredMs: 0 })[1]).toContain('growth is not known yet');
});

it('gives advice when few days are left, but not after only a few minutes of growth', () => {
  expect(linesOf({ diskDays: 29 })[0]).toContain('; enlarge the disk');
  expect(linesOf({ diskDays: 29, measuredMs: 600_000 })[0]).not.toContain('enlarge');
  expect(linesOf({ memoryDays: 0, measuredMs: 0 })[1]).toMatch(/memory_full.*; add memory/);
});

it('warns while a disk that is half full has no space to repair its largest unit', () => {
  expect(linesOf({ repairBytes: 0, repairDays: null })).toHaveLength(3);
  const repairBytes = 900e9;
  expect(linesOf({ repairBytes, repairDays: 80 })[3]).toMatch(/lasts 80 days.*grow into a spare/);
  expect(linesOf({ repairBytes, repairDays: 100 }, { repairBytes, repairDays: 0 })[3]).toMatch(
    /repair space of server 2: too little to repair .* \(a repair needs 900 GB\); enlarge the disk/,
  );
});
