import Sqlite from 'better-sqlite3';
import * as fc from 'fast-check';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { createSchema, readMeta, writeMeta } from '../file/schema.ts';
import { bless } from '../testing/bless.ts';
import { BLOCK_ENTRIES } from './block.ts';
import { compare, IDS, keyAfter, type LsmIndex, USER_DATA } from './entries.ts';
import { readList, type SortedRun } from './list.ts';
import { RunReader, runKey } from './reader.ts';
import { SegmentCache } from './segment-cache.ts';
import { WRITE_SIZES } from './sizes.ts';
import { sortEntries } from './sort.ts';
import { RunStore } from './store.ts';
import { RunWriter } from './writer.ts';

const INDEX = USER_DATA[64];
const LAST = 2n ** 63n - 1n;

function scatter(n: number): number {
  const mixed = Math.imul(n ^ (n >>> 15), 0x85eb_ca6b);
  return Math.imul(mixed ^ (mixed >>> 13), 0xc2b2_ae35) >>> 0;
}

/** Entry n has the value `valueAt(n)`, and a timestamp that grows with n. */
function indexOf(index: LsmIndex, valueAt: (n: number) => number[]) {
  const database = new Sqlite(':memory:');
  onTestFinished(() => void database.close());
  createSchema(database, 1, 'c');
  const meta = readMeta(database);
  const reader = new RunReader(database);
  const all: number[][] = [];
  const add = database.transaction((count: number) => {
    const entries = Array.from({ length: count }, (_, i) => {
      const n = all.length + i;
      return [...valueAt(n), 7 + (n >>> 10), (n << 22) >>> 0];
    });
    const writer = new RunWriter(database);
    writer.add(index, Uint32Array.from(entries.flat()));
    all.push(...entries);
    writer.save(all.length);
    writeMeta(database, { ...meta, index: all.length, transferCount: all.length });
  });
  const runs = () => readList(database).runs[index.name]!;
  const isMerging = () => runs().some((run) => run.inputs.length > 0);
  return { database, reader, all, add, runs, isMerging };
}

const byKey = (a: number[], b: number[]): number => compare(a, 0, b, 0, a.length);

test('entries are sorted by all words of their keys', async () => {
  const word = fc.oneof(fc.nat(3), fc.nat(70_000), fc.constantFrom(2 ** 31, 2 ** 32 - 1));
  const lists = fc.array(fc.tuple(word, word, word, word), { maxLength: 200, size: 'max' });
  const property = fc.property(lists, (entries) => {
    const sorted = sortEntries(INDEX, Uint32Array.from(entries.flat()));
    expect(sorted.join()).toBe(entries.toSorted(byKey).join());
  });
  await fc.assert(property, { numRuns: 50 });
});

test.each<[string, (n: number) => number[]]>([
  ['scattered', (n) => [scatter(n), scatter(~n)]],
  ['few', (n) => [0, scatter(n) % 3]],
  ['ascending', (n) => [0, n]],
  [
    'ascending in two ranges, some scattered',
    (n) => (n % 301 ? [n % 2, n] : [n % 3, scatter(n) % 20_000]),
  ],
])('%s values are found, in both directions and in order, at each step of merges', (_, valueAt) => {
  const { reader, all, add, isMerging } = indexOf(INDEX, valueAt);
  let merging = 0;
  for (const count of [1_500, 3, 1_500, 1_500, 1_500, 1_500, 1_500, 1_500, 1, 40, 900, 1]) {
    add(count);
    if (isMerging()) merging += 1;
    for (let i = 0; i < 12; i++) {
      const [high, low] = all[scatter(i + all.length) % all.length]!;
      const value = [high!, i === 0 ? (low! ^ 0x40_0000) >>> 0 : low!];
      const [from, to] = i % 3 === 2 ? [9n << 32n, (13n << 32n) + 5n] : [0n, LAST];
      const range = { low: runKey(value, from), high: runKey(value, to) };
      const [skip, limit, reversed] = [i === 4 ? 700 : 0, i > 9 ? 9_999 : 2, i % 2 === 1];
      const own = all.filter(
        (entry) =>
          compare(entry, 0, range.low, 0, 4) >= 0 && compare(entry, 0, range.high, 0, 4) <= 0,
      );
      const found = reader.reading(() => reader.find(INDEX, { ...range, skip, limit, reversed }));
      expect(found.join()).toBe((reversed ? own.reverse() : own).slice(skip, skip + limit).join());
    }
    if (count > 40) continue;
    const pieces: Uint32Array[] = [];
    for (let start: Uint32Array = new Uint32Array(4); ;) {
      const piece = reader.reading(() => reader.from(INDEX, start, 2_000));
      if (piece.length === 0) break;
      pieces.push(piece);
      start = keyAfter(piece.subarray(-4));
    }
    expect(pieces.join() === all.toSorted(byKey).join()).toBe(true);
  }
  expect([merging > 0, isMerging()]).toEqual([true, false]);
});

test('a short period is read without the blocks before and after it', () => {
  const { reader, all, add, isMerging } = indexOf(INDEX, (n) => [0, n % 3]);
  for (let commit = 0; commit < WRITE_SIZES.mergedRuns; commit++) add(3_000);
  expect(isMerging()).toBe(true);
  const timeOf = ([, , high, low]: number[]): bigint => (BigInt(high!) << 32n) | BigInt(low!);
  for (const first of [0, 383, 11_000, 23_500]) {
    const wanted = all.slice(first, first + 500);
    const [since, until] = [timeOf(wanted[0]!), timeOf(wanted.at(-1)!)];
    const read: number[][] = [];
    for (let start: Uint32Array = new Uint32Array(4); ;) {
      const piece = reader.reading(() => reader.from(INDEX, start, 2_000, since, until));
      if (piece.length === 0) break;
      for (let at = 0; at < piece.length; at += 4) read.push([...piece.subarray(at, at + 4)]);
      start = keyAfter(piece.subarray(-4));
    }
    const within = read.filter((entry) => timeOf(entry) >= since && timeOf(entry) <= until);
    expect(within.join()).toBe(wanted.sort(byKey).join());
    expect(read.length).toBeLessThan(20 * BLOCK_ENTRIES);
  }
});

test('a commit does a bounded part of each merge, and runs stay few', () => {
  const { database, add, runs } = indexOf(INDEX, (n) => [scatter(n), n]);
  for (let commit = 0; commit < 80; commit++) {
    const before = readList(database).nextNumber;
    add(400);
    const blocks = readList(database).nextNumber - before;
    expect(blocks).toBeLessThan(
      WRITE_SIZES.sliceBlocksMin + 3 * WRITE_SIZES.mergedRuns + 3_200 / BLOCK_ENTRIES,
    );
    expect(runs().length).toBeLessThan(2 * WRITE_SIZES.mergedRuns);
  }
  expect(runs()[0]).toMatchObject({ count: 64 * 400, inputs: [] });
});

test('merges leave the blocks of ascending ids as they are, beside a random one too', () => {
  const idOf = (n: number) => [n === 500 ? 2 ** 31 : 1 + (n % 2), 0, 0, n];
  const { database, add, runs } = indexOf(IDS, idOf);
  for (let commit = 0; commit < 12; commit++) add(2_048);
  expect(runs()[0]).toMatchObject({ count: 8 * 2_048, inputs: [] });
  expect(readList(database).nextNumber).toBeLessThan((1.25 * 12 * 2_048) / BLOCK_ENTRIES);
});

test('a full segment cache evicts segments of large runs for those of small ones', () => {
  const { database, add, runs } = indexOf(INDEX, (n) => [scatter(n), n]);
  add(10_000);
  add(3_000);
  const [large, small] = runs() as [SortedRun, SortedRun];
  const store = new RunStore(database);
  const cache = new SegmentCache(store, 9_000);
  const read = vi.spyOn(store, 'segment');
  const readsOf = (run: SortedRun): number => {
    read.mockClear();
    for (let key: Uint32Array = new Uint32Array(4); compare(key, 0, run.last, 0, 4) <= 0;) {
      key = keyAfter(cache.segment(INDEX, run, key).last);
    }
    return read.mock.calls.length;
  };
  expect([large, large, small, small, large, small].map(readsOf)).toEqual([4, 1, 2, 0, 3, 0]);
  cache.keepOnly([large]);
  expect([large, large].map(readsOf)).toEqual([2, 1]);
});

describe('an id that the runs have', () => {
  const idOf = (twice: number, first: number) => (n: number) => [
    scatter(n === twice ? first : n),
    0,
    0,
    1,
  ];

  test.each([
    ['the same commit', 1_001],
    ['an earlier commit', 77],
  ])('from %s is refused', (_, first) => {
    const { add } = indexOf(IDS, idOf(1_003, first));
    add(1_000);
    expect(() => add(5)).toThrow('in the books already');
  });

  test('fails the merge, if it came among too many to be compared at once', () => {
    const { add } = indexOf(IDS, (n) => [
      0,
      0,
      0,
      n === 3_999 ? 3_998 : (n % 2_000) * 2 + Math.floor(n / 2_000) + (n >= 4_000 ? n * 9 : 0),
    ]);
    add(2_000);
    add(2_000);
    expect(() => Array.from({ length: 10 }, (_, i) => add(i === 0 ? 1 : 600))).toThrow(
      'in the books already',
    );
  });
});

test.each([
  ['DELETE FROM run_block WHERE place % 50 = 7', /run_block: .* is missing/],
  ['UPDATE run_block SET entries = substr(entries, 2) WHERE place % 50 = 7', /run_block: .* CRC/],
  ['UPDATE run_block SET entries = (SELECT max(entries) FROM run_block)', /run_block: .* CRC/],
  ['DELETE FROM run_segment WHERE rowid = 1', /run_segment: .* is missing/],
  ['DELETE FROM run_segment WHERE rowid = 2', /run_segment: .* is missing/],
  ['DELETE FROM run_segment WHERE run = 1', /run_segment: .* is missing/],
  ["UPDATE run_segment SET last_key = x'00000000' WHERE rowid = 2", /run_segment: .* is missing/],
  ['UPDATE run_segment SET fences = zeroblob(length(fences))', /run_segment: .* CRC/],
  ['DELETE FROM run_list', /run_list: it has 0 rows/],
  ["UPDATE run_list SET list = json_remove(list, '$.runs.transfer_id[0]')", /run_list: .* CRC/],
  ['UPDATE run_list SET transfer_count = 6000', /run_list: .* another commit/],
])('no stored id is reported as unused after %s', (damage, message) => {
  const { database, reader, all, add } = indexOf(IDS, (n) => [scatter(n), 0, 0, n]);
  add(6_000);
  add(10);
  bless(database.exec(damage));
  const errors = new Set<string>();
  for (const entry of all.filter((_, n) => n % 23 === 0)) {
    const [low, high] = [runKey(entry.slice(0, 4), 0n), runKey(entry.slice(0, 4), LAST)];
    try {
      const search = { low, high, limit: 1, reversed: false };
      if (reader.reading(() => reader.find(IDS, search)).length === 0) errors.add('not found');
    } catch (error) {
      errors.add(String(error));
    }
  }
  expect(errors.size).toBeGreaterThan(0);
  for (const error of errors) expect(error).toMatch(message);
});
