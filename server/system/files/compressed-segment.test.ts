import { randomBytes } from 'node:crypto';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { promisify } from 'node:util';
import * as fc from 'fast-check';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { segmentName } from '../../core/log/format.ts';
import { checkIdentity, decodeHeader, originalBytesOf } from '../../core/log/header.ts';
import { LOG_FORMAT_VERSION, Log } from '../../core/log/log.ts';
import { NodeDisk } from './disk.ts';
import { pageDamages } from './testing/page-damages.ts';

const IDENTITY = {
  clusterId: 'a'.repeat(32),
  server: 1,
  zone: 'hz1',
  formatVersion: LOG_FORMAT_VERSION,
};
const SEGMENT_BYTES = 1_200_000;
const RESERVE_BYTES = 1 << 20;
/** These entries fill two segments and begin a third. */
const ENTRIES = Array.from({ length: 50 }, (_, i) => ({
  term: 1,
  index: i + 1,
  kind: 1,
  payload: Buffer.alloc(50_000, `entry ${i}`),
}));
const [FIRST, SECOND, THIRD] = [segmentName(1), segmentName(2), segmentName(3)];
const FILES = [FIRST, SECOND, THIRD, 'votes'];

let folder: string;
let disk: NodeDisk;
let log: Log;
let warnings: string[];

const stored = (name: string) => readFileSync(join(folder, name));
const compressedFiles = () => disk.list().filter((name) => originalBytesOf(stored(name)) !== null);
const idle = () => vi.waitUntil(() => !disk.busy, { interval: 1, timeout: 20_000 });
const flush = () => promisify(log.flush.bind(log))();
const write = (name: string, offset: number, bytes: Uint8Array) =>
  promisify(disk.write.bind(disk))(name, offset, [bytes]);

function open(): void {
  disk = new NodeDisk(folder, {
    reserveBytes: RESERVE_BYTES,
    log: (_, text) => warnings.push(text),
  });
  log = Log.open(disk, IDENTITY, { segmentBytes: SEGMENT_BYTES, cacheBytes: 0 });
}

async function restart(): Promise<void> {
  await idle();
  disk.close();
  open();
}

async function compress(): Promise<void> {
  log.compressSegments();
  await idle();
}

/** Checks every entry that the log has, and gives their number. */
function intactEntries(): number {
  const unit = log.unit(1);
  for (const { index, payload } of ENTRIES.slice(0, unit.lastIndex()))
    expect(payload.equals(unit.entries(index, index + 1, 0)[0]!.payload)).toBe(true);
  return unit.lastIndex();
}

function flipped(bytes: Buffer, at: number): Buffer {
  return bytes.fill(bytes[at]! ^ 0x80, at, at + 1);
}

/**
 * Calls `act` when the disk checks its free space for the nth time, as it does between all steps.
 */
function atStep(step: number, act: () => void): void {
  let looks = 0;
  disk.freeBytes = () => {
    looks += 1;
    if (looks === step) queueMicrotask(act);
    return 2 ** 40;
  };
}

beforeEach(async () => {
  folder = mkdtempSync(join(tmpdir(), 'evenkeel-compressed-'));
  warnings = [];
  open();
  log.setHardState(1, { term: 1, vote: 2, commit: 0 });
  log.append(1, ENTRIES);
  await flush();
  await idle();
});

afterEach(async () => {
  await idle();
  disk.close();
  rmSync(folder, { recursive: true });
});

it('unpacks a block once for many small reads in it', async () => {
  const plain = stored(FIRST);
  await compress();
  disk.read(FIRST, 20_000, 100);
  writeFileSync(join(folder, FIRST), '');
  expect(disk.read(FIRST, 60_000, 100)).toEqual(new Uint8Array(plain.subarray(60_000, 60_100)));
  expect(disk.read(FIRST, 70_000, 100)).toEqual(new Uint8Array(100));
});

it.each([FIRST, SECOND, THIRD, 'votes'])(
  'gets over each kind of damage to the first pages of %s',
  async (name) => {
    await compress();
    const files = FILES.map(stored);
    const whole = stored(name);
    const others = [files[0]!, files[2]!];
    const offsets = [0, 4_096, 8_192, 12_288].filter((offset) => offset < whole.length);
    for (const damaged of offsets.flatMap((offset) => pageDamages(whole, offset, others))) {
      for (const left of disk.list()) rmSync(join(folder, left));
      for (const [i, file] of FILES.entries())
        writeFileSync(join(folder, file), file === name ? damaged : files[i]!);
      await restart();
      await flush();
      const unit = log.unit(1);
      expect(unit.hardState()).toMatchObject({ term: 1, vote: 2 });
      expect(intactEntries() === 50 || unit.recovering).toBe(true);
      expect(unit.held?.index ?? 50).toBe(50);
      await idle();
    }
  },
);

it('compresses full segments alone, and reads any part of them as before', async () => {
  const plain = stored(FIRST);
  await compress();
  expect(compressedFiles()).toEqual([FIRST, SECOND]);
  expect(stored(FIRST).length).toBeLessThan(plain.length / 10);
  expect(disk.size(FIRST)).toBe(plain.length);
  await fc.assert(
    fc.property(fc.nat(plain.length + 9), fc.nat(200_000), (offset, length) =>
      plain.subarray(offset, offset + length).equals(disk.read(FIRST, offset, length)),
    ),
  );
  await restart();
  await flush();
  await compress();
  expect([log.corruption, intactEntries(), warnings]).toEqual([null, 50, []]);
});

it('is a foreign log, not a corrupt one, to a release that does not decompress it', async () => {
  await compress();
  const { identity } = decodeHeader(stored(FIRST))!;
  expect(() => checkIdentity(FIRST, identity, IDENTITY)).toThrow(/^log_foreign.*log format 4/);
});

it('is readable at every step, and starts whole beside a draft that a crash has left', async () => {
  const plain = stored(FIRST);
  const seen = new Set<number>();
  for (disk.compress(FIRST); disk.busy; await nextTurn()) {
    expect(plain.subarray(70_000, 70_100).equals(disk.read(FIRST, 70_000, 100))).toBe(true);
    seen.add(stored(FIRST).length);
  }
  expect([...seen]).toEqual([plain.length, stored(FIRST).length]);
  writeFileSync(join(folder, `${FIRST}.plain.tmp`), 'half');
  writeFileSync(join(folder, `${SECOND}.lz4.tmp`), 'half');
  await restart();
  expect([log.corruption, intactEntries(), readdirSync(folder)]).toEqual([null, 50, FILES]);
});

it.each([
  ['its header', 23, (file: Buffer) => flipped(file, 97)],
  ['an offset in its index', 25, (file: Buffer) => flipped(file, 128 + 24)],
  ['a length in its index', 25, (file: Buffer) => flipped(file, 128 + 31)],
  ['its first block', 23, (file: Buffer) => flipped(file, 400)],
  ['its last block', 45, (file: Buffer) => flipped(file, file.length - 9)],
  ['its size', 23, (file: Buffer) => file.subarray(0, 133)],
])('keeps the vote and what precedes corruption in %s, and goes on', async (_, kept, damage) => {
  await compress();
  writeFileSync(join(folder, SECOND), damage(stored(SECOND)));
  await restart();
  expect(log.corruption?.code).toBe('log_rotten');
  expect(log.unit(1).recovering).toBe(true);
  expect(log.unit(1).hardState()).toMatchObject({ term: 1, vote: 2 });
  expect(intactEntries()).toBe(kept);
  await flush();
  log.append(1, ENTRIES.slice(kept));
  await flush();
  await compress();
  await restart();
  expect([log.corruption, intactEntries()]).toEqual([null, 50]);
});

it('finds corruption that occurs while it runs', async () => {
  await compress();
  writeFileSync(join(folder, FIRST), flipped(stored(FIRST), 400));
  expect(intactEntries).toThrow(/^log_rotten.*entry 1 of unit 1 is corrupt on disk/);
});

it('notices that the segment after a compressed one is lost', async () => {
  await compress();
  rmSync(join(folder, THIRD));
  await restart();
  expect([log.corruption?.code, log.unit(1).recovering, intactEntries()]).toEqual([
    'log_rotten',
    true,
    46,
  ]);
});

it.each([1, 2, 3, 4])('keeps a write that comes at step %i', async (step) => {
  const expected = stored(FIRST).fill(9, 5_000, 5_001);
  atStep(step, () => void write(FIRST, 5_000, Uint8Array.of(9)));
  disk.compress(FIRST);
  await idle();
  expect([stored(FIRST).equals(expected), readdirSync(folder), warnings]).toEqual([
    true,
    FILES,
    [],
  ]);
});

it.each([1, 2, 3, 4])('does not bring back a segment that is removed at step %i', async (step) => {
  atStep(step, () => disk.remove(FIRST, () => {}));
  disk.compress(FIRST);
  await idle();
  expect([readdirSync(folder), warnings]).toEqual([FILES.slice(1), []]);
});

it('gives up when the server stops', async () => {
  atStep(2, () => disk.stopCompressing());
  await compress();
  expect([compressedFiles(), readdirSync(folder)]).toEqual([[], FILES]);
});

it('gives up near the reserve, and catches up once there is free space', async () => {
  atStep(2, () => {
    disk.freeBytes = () => RESERVE_BYTES + SEGMENT_BYTES / 2;
  });
  disk.compress(FIRST);
  await idle();
  expect([compressedFiles(), readdirSync(folder)]).toEqual([[], FILES]);
  disk.freeBytes = () => RESERVE_BYTES + SEGMENT_BYTES;
  disk.compress(SECOND);
  await idle();
  expect(compressedFiles()).toEqual([FIRST, SECOND]);
});

it('warns of a draft that it can not write, and goes on with the next segment', async () => {
  mkdirSync(join(folder, `${FIRST}.lz4.tmp`));
  await compress();
  expect(warnings).toEqual(['a segment of the log stays uncompressed']);
  expect([compressedFiles(), intactEntries()]).toEqual([[SECOND], 50]);
});

it('leaves a segment that would not shrink to half, wherever its dense part lies', async () => {
  await write(FIRST, 0.4 * SEGMENT_BYTES, randomBytes(0.6 * SEGMENT_BYTES));
  await write(SECOND, 128, randomBytes(0.4 * SEGMENT_BYTES));
  await compress();
  expect([compressedFiles(), readdirSync(folder), warnings]).toEqual([[SECOND], FILES, []]);
});

it('leaves a segment that would grow', async () => {
  await write(FIRST, 128, randomBytes(SEGMENT_BYTES));
  await compress();
  expect(compressedFiles()).toEqual([SECOND]);
});
