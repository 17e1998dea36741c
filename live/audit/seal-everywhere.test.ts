import { expect, it } from 'vitest';
import { sealEverywhere } from './seal-everywhere.ts';

/**
 * Servers that know epoch 7 once one of them has sealed it; `isWell` says which can, by the number
 * of the call.
 */
function servers(isWell: (address: string, call: number) => boolean) {
  const covered = new Set<string>();
  let calls = 0;
  const seal = (address: string, epoch: number) => {
    calls += 1;
    if (!isWell(address, calls)) return Promise.reject(new Error(`${address} has no leader`));
    expect(epoch).toBe(covered.size === 0 ? 0 : 7);
    covered.add(address);
    return Promise.resolve(7);
  };
  return { covered, seal };
}

it('another server starts the seal if the first has no leader, and the first then catches up', async () => {
  const { covered, seal } = servers((address, call) => address !== 'one' || call > 3);
  await sealEverywhere({ seal }, ['one', 'two', 'three'], 5_000);
  expect([...covered].sort()).toEqual(['one', 'three', 'two']);
});

it('throws the last error at the timeout if no server can seal', async () => {
  const { seal } = servers(() => false);
  await expect(sealEverywhere({ seal }, ['one', 'two'], 150)).rejects.toThrow('has no leader');
});
