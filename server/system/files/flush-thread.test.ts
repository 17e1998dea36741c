import { closeSync, mkdtempSync, openSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import type { DiskWrite } from '../../core/disk.ts';
import { NodeDisk } from './disk.ts';
import { FLUSH_BYTES_MAX } from './flush-memory.ts';
import { FlushThread } from './flush-thread.ts';

let folder: string;
let thread: FlushThread;
let disk: NodeDisk;

const at = (offset: number, ...chunks: string[]) => ({
  offset,
  chunks: chunks.map((chunk) => Buffer.from(chunk)),
});
const flush = (name: string, ...writes: DiskWrite[]) =>
  promisify(disk.writeAndSync.bind(disk))(name, writes);
const text = (name: string) => readFileSync(join(folder, name), 'utf8');
const failureOf = (fd: number, write: DiskWrite) =>
  new Promise((resolve) => expect(thread.tryFlush(fd, [write], resolve)).toBe(true));

beforeEach(async () => {
  folder = mkdtempSync(join(tmpdir(), 'evenkeel-flush-'));
  thread = new FlushThread();
  disk = new NodeDisk(folder, null, thread);
  await thread.ready;
});

afterEach(async () => {
  disk.close();
  await thread.close();
  rmSync(folder, { recursive: true });
});

it('does the flushes of a file whose name is durable, each before it says so', async () => {
  const tried = vi.spyOn(thread, 'tryFlush');
  await flush('a', at(0, '.'.repeat(12)));
  expect(tried).not.toHaveBeenCalled();
  for (let i = 100; i < 400; i += 1) {
    await flush('a', at(6, `${i}`, '', 'end'), at(1, `${i}`));
    expect(text('a')).toBe(`.${i}..${i}end`);
  }
  expect(tried.mock.results.filter(({ value }) => value === true)).toHaveLength(300);
});

it('leaves to the pool what is too large, or comes while it is at work', async () => {
  await Promise.all([flush('a', at(0, 'a')), flush('b', at(0, 'b'))]);
  const tried = vi.spyOn(thread, 'tryFlush');
  const large = 'x'.repeat(FLUSH_BYTES_MAX - 1);
  await Promise.all([flush('a', at(1, large), at(0, 'A')), flush('b', at(1, 'B'))]);
  await flush('b', at(2, large), at(0, 'CD'));
  expect(tried.mock.results.map(({ value }) => value)).toEqual([true, false, false]);
  expect([text('a'), text('b')]).toEqual([`A${large}`, `CD${large}`]);
});

it('keeps its order among the other operations of a file', async () => {
  await flush('a', at(0, '...'));
  disk.write('a', 0, [Buffer.from('111')], () => {});
  const flushed = flush('a', at(1, '22'));
  await promisify(disk.write.bind(disk))('a', 2, [Buffer.from('3')]);
  await flushed;
  expect(text('a')).toBe('123');
});

it('reports a write that fails, and accepts nothing more', async () => {
  await flush('a', at(0, 'a'));
  const fd = openSync(join(folder, 'a'), 'r');
  expect(String(await failureOf(fd, at(0, 'b')))).toMatch(/EBADF.*write/);
  expect(thread.tryFlush(fd, [at(0, 'b')], () => {})).toBe(false);
  closeSync(fd);
});

// Linux alone refuses to sync this device.
it.runIf(process.platform === 'linux')('reports a sync that fails', async () => {
  const fd = openSync('/dev/null', 'w');
  expect(String(await failureOf(fd, at(0, 'b')))).toMatch(/EINVAL.*fdatasync/);
  closeSync(fd);
});

it('reports the end of an unawaited flush only once it is polled', async () => {
  const quiet = new FlushThread(() => true);
  await quiet.ready;
  const fd = openSync(join(folder, 'a'), 'w');
  const { promise, resolve } = Promise.withResolvers();
  const done = vi.fn(resolve);
  expect(quiet.tryFlush(fd, [at(0, 'a')], done)).toBe(true);
  await vi.waitUntil(() => text('a') === 'a');
  // By the end of another flush the first has had time for its sync.
  expect(await failureOf(fd, at(1, 'b'))).toBeNull();
  expect(done).not.toHaveBeenCalled();
  quiet.poll();
  expect(await promise).toBeNull();
  await quiet.close();
  closeSync(fd);
});
