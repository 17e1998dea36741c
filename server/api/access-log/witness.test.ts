import { readdirSync } from 'node:fs';
import { create } from '@bufbuild/protobuf';
import { status } from '@grpc/grpc-js';
import { expect, it, onTestFinished, vi } from 'vitest';
import { GetAccessLogHeadResponseSchema } from '../../../proto/evenkeel/v1/access_log_pb.ts';
import { openLog, stored } from './testing/logs.ts';
import { LogWitness, type WitnessedPeer } from './witness.ts';

function witnessOf(askHeads: WitnessedPeer['fetchHeads']) {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const { log, folder, told } = openLog();
  const witness = new LogWitness(
    log,
    () => [{ id: 2, fetchHeads: askHeads }],
    (_level, text) => told.push(text),
  );
  return { witness, folder, told };
}

async function answer(line: bigint, digit: string, serverId = 2) {
  return create(GetAccessLogHeadResponseSchema, {
    serverId,
    calls: { line, hash: digit.repeat(64) },
    refusals: { line: 0n, hash: '0'.repeat(64) },
  });
}

it('records each new head once, and keeps the earlier ones', async () => {
  const answers = [answer(5n, 'a'), answer(5n, 'a'), answer(5n, 'b'), answer(5n, 'b')];
  const { witness, folder } = witnessOf(() => answers.shift()!);
  while (answers.length > 0) await witness.round();
  expect(await stored(folder, 'noted-calls')).toMatchObject([
    { server: 2, head: { line: 5, hash: 'a'.repeat(64) } },
    { server: 2, head: { line: 5, hash: 'b'.repeat(64) } },
  ]);
});

it('polls each minute until it is closed', async () => {
  const ask = vi.fn(() => answer(0n, '0'));
  const { witness } = witnessOf(ask);
  await vi.advanceTimersByTimeAsync(180_000);
  witness.close();
  await vi.advanceTimersByTimeAsync(180_000);
  expect(ask).toHaveBeenCalledTimes(3);
});

it.each([
  ['an empty log', () => answer(0n, '0'), 0],
  [
    'an older release',
    () => Promise.reject(Object.assign(new Error(), { code: status.UNIMPLEMENTED })),
    0,
  ],
  ['a server that is down', () => Promise.reject(new Error('down')), 1],
  ['another server at the address', () => answer(5n, 'a', 3), 1],
  ['a hash that is none', () => answer(5n, 'long'), 1],
  ['a line beyond all numbers', () => answer(2n ** 63n, 'a'), 1],
])('writes nothing of %s', async (_what, ask, warnings) => {
  const { witness, folder, told } = witnessOf(ask);
  await witness.round();
  await witness.round();
  expect(readdirSync(folder)).toEqual([]);
  expect(told).toHaveLength(warnings);
});
