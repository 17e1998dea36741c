import { createHash } from 'node:crypto';
import { readdirSync, readFileSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, expect, it, vi } from 'vitest';
import { EMPTY_HEAD } from './format.ts';
import { firstFile, openLog, record, stored } from './testing/logs.ts';

const FAILED = { code: 'access_log_failed', nothingDone: true };
const PATIENTLY = { timeout: 20_000 };
const sha256 = (text: string) => createHash('sha256').update(text).digest('hex');

afterEach(() => void vi.useRealTimers());

it('makes nothing on disk before its first record', async () => {
  const { log, folder } = openLog();
  expect(await log.heads()).toEqual({ calls: EMPTY_HEAD, refusals: EMPTY_HEAD });
  expect((await log.page('calls', '')).lines).toHaveLength(0);
  await log.close();
  expect(readdirSync(folder)).toEqual([]);
});

it('writes the documented lines, and goes on after a restart', async () => {
  vi.useFakeTimers({ now: Date.parse('2026-03-01T08:00:00Z') });
  const { log, folder } = openLog();
  await log.write(record({ outcome: 'begun' }));
  await log.close();
  await expect(log.write(record())).rejects.toMatchObject(FAILED);
  const next = openLog(folder).log;
  await next.write(record());
  const [first, second] = readFileSync(firstFile(folder), 'utf8').split('\n');
  expect(first).toBe(
    `{"line":1,"time":"2026-03-01T08:00:00.000Z","who":"cert:ann","from":"127.0.0.1","call":"Seal","detail":"","outcome":"begun","count":1,"previous":"${'0'.repeat(64)}"}`,
  );
  expect(JSON.parse(second!)).toMatchObject({ line: 2, previous: sha256(first!) });
  expect((await next.heads()).calls).toEqual({ line: 2, hash: sha256(second!) });
});

it('counts the same refusal into one line a second', async () => {
  vi.useFakeTimers();
  const { log, folder } = openLog();
  for (let ms = 0; ms < 1_500; ms += 1) {
    log.countRefusal(record());
    vi.advanceTimersByTime(1);
  }
  await log.close();
  expect((await stored(folder, 'refusals')).map(({ count }) => count)).toEqual([1_000, 500]);
});

it("still records other callers during one caller's flood", async () => {
  const { log, folder } = openLog();
  for (let i = 0; i < 1_000; i += 1) log.countRefusal(record({ call: `Call${i}` }));
  log.countRefusal(record({ who: 'cert:bob' }));
  await log.close();
  expect((await stored(folder, 'refusals')).slice(24)).toMatchObject([
    { call: 'Call24', count: 1 },
    { who: 'cert:ann', outcome: 'left_out', count: 975 },
    { who: 'cert:bob', call: 'Seal', count: 1 },
  ]);
});

it('says how many it left out of a flood of callers', async () => {
  const { log, folder } = openLog();
  for (let i = 0; i < 1_000; i += 1) log.countRefusal(record({ who: `token:${i}` }));
  await log.close();
  expect((await stored(folder, 'refusals')).slice(99)).toMatchObject([
    { who: 'token:99' },
    { who: '', outcome: 'left_out', count: 900 },
  ]);
});

it('refuses writes while it fails, and recovers without being asked', async () => {
  vi.useFakeTimers();
  const { log, folder, told } = openLog();
  writeFileSync(join(folder, 'access-log'), 'in the way');
  log.countRefusal(record());
  await expect(log.write(record())).rejects.toMatchObject(FAILED);
  vi.advanceTimersByTime(1_000);
  await expect(log.write(record())).rejects.toMatchObject(FAILED);
  log.countRefusal(record());
  expect(log.problem).toContain('ENOTDIR');
  expect(told).toHaveLength(2);
  rmSync(join(folder, 'access-log'));
  vi.advanceTimersByTime(1_000);
  await vi.waitFor(() => expect(log.problem).toBe(''), PATIENTLY);
  expect(await stored(folder, 'calls')).toMatchObject([{ outcome: 'left_out', count: 2 }]);
  expect(await stored(folder, 'refusals')).toMatchObject([{ call: 'Seal', count: 2 }]);
});

it('reports how full it is, also after files were archived', async () => {
  vi.useFakeTimers();
  const { log, folder } = openLog();
  await log.write(record());
  for (const ratio of [0.75, 0.25]) {
    truncateSync(firstFile(folder), ratio * 2 ** 30);
    vi.advanceTimersByTime(60_000);
    await vi.waitFor(() => expect(log.usedRatio).toBe(ratio), PATIENTLY);
  }
});

it('applies backpressure to a writer and a reader, but still serves others and reports its heads', async () => {
  const { log } = openLog();
  const writes = Array.from({ length: 1_024 }, () => log.write(record()));
  writes.push(log.write(record({ who: 'cert:bob' })));
  await expect(log.write(record())).rejects.toMatchObject(FAILED);
  const reads = Array.from({ length: 8 }, () => log.page('calls', ''));
  await expect(log.page('calls', '')).rejects.toMatchObject({ code: 'overloaded' });
  reads.push(log.page('calls', '', 0, 'cert:bob'));
  expect((await log.heads()).calls.line).toBe(1_025);
  await Promise.all([...writes, ...reads]);
});

it('keeps hostile text as text, and cuts long text', async () => {
  const { log, folder } = openLog();
  const who = 'a"}\n{"line":2\r\0\x1b[2J\x7f\x9b\u2028\u202e\u200b\u{e0041}\\u0041';
  await log.write(record({ who, detail: 'x'.repeat(9_000) }));
  expect(readFileSync(firstFile(folder), 'utf8')).toMatch(/^[ -~…]+\n$/);
  expect(await stored(folder, 'calls')).toMatchObject([{ who, detail: `${'x'.repeat(2_047)}…` }]);
});

it('gives whole lines in pages, and refuses tokens that lead nowhere', async () => {
  const { log, folder } = openLog();
  const numbers = Array.from({ length: 600 }, (_, i) => i + 1);
  await Promise.all(numbers.map(() => log.write(record({ detail: 'x'.repeat(2_000) }))));
  expect((await stored(folder, 'calls')).map(({ line }) => line)).toEqual(numbers);
  const { nextPageToken } = await log.page('calls', '');
  rmSync(firstFile(folder));
  await expect(log.page('calls', nextPageToken)).rejects.toThrow('start reading again');
  await expect(log.page('calls', '../1:0')).rejects.toMatchObject({ code: 'invalid_request' });
});
