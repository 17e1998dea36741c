import { expect, it } from 'vitest';
import { COSTS } from '../world/costs.ts';
import { probeRate } from './probe.ts';

const OPTIONS = {
  ...{
    seed: 1,
    serversPerZone: [1, 1, 1],
    hasFullReplica: true,
    units: 4,
    cores: null,
    clients: 1,
  },
  ...{ batch: 20, crossings: 0, accounts: 200, costs: COSTS, warmUpMs: 300, durationMs: 500 },
};

it('is not held to the rate of one client when there are several', () => {
  const costs = { ...COSTS, client: { requestUs: 0, transferUs: 1_000 } };
  const answered = (clients: number) =>
    probeRate({ ...OPTIONS, costs, clients }, 2_000).answeredPerSecond;
  expect(answered(1)).toBeLessThan(1_400);
  expect(answered(4)).toBeGreaterThan(1_900);
});

it('spares the far gateway the work of a full replica when there is none', () => {
  const costs = { ...COSTS, logic: { ...COSTS.logic, followerTransferUs: 700 } };
  const six = { ...OPTIONS, costs, serversPerZone: [2, 2, 2], durationMs: 1_500 };
  const slowest = (hasFullReplica: boolean) => probeRate({ ...six, hasFullReplica }, 2_000).p99Ms;
  expect(slowest(true)).toBeGreaterThan(2 * slowest(false));
});
