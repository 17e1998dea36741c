import fs, { mkdtempSync, rmSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { segmentName } from '../../core/log/format.ts';
import { LOG_FORMAT_VERSION, Log } from '../../core/log/log.ts';
import { NodeDisk } from './disk.ts';
import { OpenFile } from './open-file.ts';

const SEGMENT = segmentName(1);
const IDENTITY = {
  clusterId: 'a'.repeat(32),
  server: 1,
  zone: 'hz1',
  formatVersion: LOG_FORMAT_VERSION,
};

let folder: string;
let disk: NodeDisk;

/** No test can cut the power of a real disk, so these calls tell what a power cut would leave. */
function watchCalls(syncFailure: Error | null): string[] {
  const calls: string[] = [];
  const { fsync, ftruncate } = fs;
  vi.spyOn(fs, 'fsync').mockImplementation((fd, done) =>
    fsync(fd, (error) => {
      if (fs.fstatSync(fd).isDirectory()) calls.push('sync folder');
      done(syncFailure ?? error);
    }),
  );
  vi.spyOn(fs, 'ftruncate').mockImplementation((...args) => {
    calls.push('cut back');
    ftruncate(...args);
  });
  syncBuiltinESMExports();
  return calls;
}

beforeEach(async () => {
  folder = mkdtempSync(join(tmpdir(), 'evenkeel-freeing-'));
  disk = new NodeDisk(folder);
  const log = Log.open(disk, IDENTITY, { segmentBytes: 8 << 20, cacheBytes: 0 });
  const payload = Buffer.alloc(1 << 20, 'entry');
  log.setHardState(1, { term: 1, vote: 1, commit: 0 });
  log.append(
    1,
    [1, 2, 3].map((index) => ({ term: 1, index, kind: 1, payload })),
  );
  await promisify(log.flush.bind(log))();
  await vi.waitUntil(() => !disk.busy, { timeout: 20_000 });
});

afterEach(() => {
  vi.restoreAllMocks();
  syncBuiltinESMExports();
  disk.close();
  rmSync(folder, { recursive: true });
});

describe.each([
  ['removed', () => promisify(disk.remove.bind(disk))(SEGMENT)],
  ['compressed', () => new OpenFile(join(folder, SEGMENT), 'r+').compress(() => true)],
])('a segment that is %s', (_, giveUp) => {
  it('is truncated only when no power cut can bring its name back', async () => {
    const calls = watchCalls(null);
    await giveUp();
    expect(calls).toEqual(['sync folder', 'cut back']);
  });

  it('stays whole if the folder cannot be synced', async () => {
    const calls = watchCalls(new Error('EIO'));
    await expect(giveUp()).rejects.toThrow('EIO');
    expect(calls).toEqual(['sync folder']);
  });
});
