import { appendFileSync, rmSync, statSync, truncateSync } from 'node:fs';
import { dirname } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { ChainCheck } from './chain-check.ts';
import { linkSchema, parseLine } from './format.ts';
import { HashChain } from './hash-chain.ts';
import type { ChainRetention } from './limits.ts';
import { listSegments, segmentPath } from './segments.ts';
import { folderSource, linesOf } from './source.ts';
import { firstFile, newFolder, record } from './testing/logs.ts';

/** A segment takes two lines, and two segments must stay. */
const SMALL = { segmentBytes: 400, keepBytes: 800 };

async function chainOf(lines: number, retention: ChainRetention = SMALL) {
  const data = newFolder();
  const folder = dirname(firstFile(data));
  const open = () => new HashChain(folder, retention, () => {});
  const chain = open();
  for (let i = 0; i < lines; i += 1) await add(chain);
  const check = async () => {
    const checking = new ChainCheck([]);
    for await (const bytes of linesOf(folderSource(1, data), 'calls'))
      checking.add(bytes, parseLine(linkSchema, bytes));
    return checking.end(retention.keepBytes);
  };
  return { chain, folder, open, check };
}

function add(chain: HashChain): Promise<void> {
  return chain.append([{ time: '2026-03-01T08:00:00.000Z', ...record(), count: 1 }]);
}

it('drops its oldest segments, and no more than a verifier allows', async () => {
  const { folder, check } = await chainOf(9);
  expect(await listSegments(folder)).toEqual([5, 7, 9]);
  expect(await check()).toMatchObject({ firstLine: 5, lastLine: 9, findings: [] });
  rmSync(segmentPath(folder, 5));
  expect((await check()).findings).toMatchObject([{ message: 'it lacks lines 1 to 6' }]);
});

it('drops nothing of a chain that can be full, and names what may be archived', async () => {
  const { chain, folder, check } = await chainOf(8, { ...SMALL, fullBytes: 1_600 });
  await expect(add(chain)).rejects.toThrow(`up to ${segmentPath(folder, 3)} to an archive`);
  for (const segment of [1, 3]) rmSync(segmentPath(folder, segment));
  await add(chain);
  expect(await check()).toMatchObject({ firstLine: 5, lastLine: 9, findings: [] });
});

it('finishes a file of an archived chain with its day, also after a restart', async () => {
  const retention = { segmentBytes: 9_000, keepBytes: 9_000, fullBytes: 90_000 };
  const { chain, folder, open, check } = await chainOf(1, retention);
  onTestFinished(() => void vi.useRealTimers());
  vi.useFakeTimers({ toFake: ['Date'], now: Date.now() + 86_400_000 });
  await add(chain);
  await add(chain);
  expect(await listSegments(folder)).toEqual([1, 2]);
  vi.setSystemTime(Date.now() + 86_400_000);
  await add(open());
  expect(await listSegments(folder)).toEqual([1, 2, 4]);
  expect(await check()).toMatchObject({ lastLine: 4, findings: [] });
});

it('deletes only files that are stored, and none that a verifier needs', async () => {
  const { chain, folder, check } = await chainOf(9, { ...SMALL, fullBytes: 9_000 });
  const names = (await chain.trim('')).map(({ name }) => name);
  expect(names.map((name) => Number.parseInt(name, 10))).toEqual([1, 3, 5, 7]);
  const ofOtherLog = names[3]!.replace(/-\w+/, `-${'0'.repeat(16)}`);
  for (const [name, left] of [
    [ofOtherLog, [1, 3, 5, 7, 9]],
    [names[0]!, [3, 5, 7, 9]],
    [names[3]!, [5, 7, 9]],
  ] as const) {
    expect(await chain.trim(name)).toHaveLength(left.length - 1);
    expect(await listSegments(folder)).toEqual(left);
  }
  expect((await check()).findings).toEqual([]);
});

it('does not list a file as finished that it appends to after a crash', async () => {
  const { folder, open } = await chainOf(1);
  appendFileSync(segmentPath(folder, 2), '{"line":2,');
  expect(await open().trim('')).toEqual([]);
});

it.each([
  { lines: 1, segment: 1, lostBytes: 100 },
  { lines: 2, segment: 1, lostBytes: 1 },
  { lines: 2, segment: 1, lostBytes: 100 },
  { lines: 3, segment: 3, lostBytes: 100 },
  { lines: 3, segment: 3, lostBytes: Infinity },
])('goes on after a torn line: %o', async ({ lines, segment, lostBytes }) => {
  const { folder, open, check } = await chainOf(lines);
  const path = segmentPath(folder, segment);
  truncateSync(path, Math.max(0, statSync(path).size - lostBytes));
  expect(await check()).toMatchObject({ lastLine: lines - 1, findings: [] });
  await add(open());
  expect(await check()).toMatchObject({ lastLine: lines, findings: [] });
});

it('continues after a corrupt last line, and leaves it for the verifier', async () => {
  const { folder, open, check } = await chainOf(1);
  appendFileSync(segmentPath(folder, 1), '\0\0\0\n');
  await add(open());
  expect(await check()).toMatchObject({
    lastLine: 3,
    findings: [{ code: 'line_damaged', line: 2 }],
  });
});

it('shows the gap if its files are removed while it runs', async () => {
  const { chain, folder, check } = await chainOf(3);
  rmSync(dirname(folder), { recursive: true });
  await add(chain);
  expect((await check()).findings).toMatchObject([{ message: 'it lacks lines 1 to 3' }]);
});
