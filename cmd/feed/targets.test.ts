import { expect, test } from 'vitest';
import { prepareTarget } from './targets.ts';

const prepare = async (address: string, gather = '5m') => prepareTarget(address, { gather });

test.each(['./lake', '/srv/lake', 'lakes/retail', './a@b:c', 's3://lake/retail'])(
  '%s is a place for files',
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

test('events gather for a day at most', async () => {
  await expect(prepare('./lake', '1000h')).rejects.toThrow(/^--gather takes 24h at most/);
});
