import { randomUUID } from 'node:crypto';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import type { FeedSource } from '../../tools/feed/target.ts';
import { prepareTarget } from './targets.ts';

const prepare = async (address: string, gather = '5m') => prepareTarget(address, { gather });

test.each(['./lake', '/srv/lake', 'lakes/retail', './a@b:c', 's3://lake/retail'])(
  '%s is a location for files',
  async (address) => {
    await expect(prepare(address, '24h')).resolves.toBeTypeOf('function');
  },
);

test.each([
  'postgres//reports:hunter2@localhost/bank',
  'postgres/reports:hunter2@localhost/bank',
  'kafka//localhost:9092',
  's3//lake/retail',
])('the mistyped address %s is no folder, and is not shown', async (address) => {
  await expect(prepare(address)).rejects.toMatchObject({
    code: 'unknown_target',
    message: expect.stringMatching(/^this address names no kind of target/),
  });
});

test('a folder on a missing volume is not created', async () => {
  const address = join(tmpdir(), randomUUID(), 'lake');
  const source = { clusterId: 'ours', feedName: 'evenkeel', after: 0n } as FeedSource;
  await expect((await prepare(address))(source)).rejects.toMatchObject({ code: 'unknown_target' });
});

test('events are buffered for a day at most', async () => {
  await expect(prepare('./lake', '1000h')).rejects.toThrow(/^--gather takes 24h at most/);
});
