import { expect, it } from 'vitest';
import type { Topology } from '../../client/index.ts';
import { estimate } from './estimate.ts';
import { ratesOf } from './measure.ts';

it("prices a loan's usage for the retention period, and its share of the cluster for its days", () => {
  const { used, share } = estimate(
    {
      closedDays: 72,
      accounts: 5,
      transfers: 25,
      commonTransfers: 1_000,
      institutionLoans: 100,
      clusterLoans: 400,
    },
    {
      cpuSecondsPerRow: 0.009,
      cpuSecondsPerReading: 0.005,
      bytesPerRow: 500,
      cores: 8,
      diskBytes: 2e12,
    },
    { coreHour: 0.5, gbMonth: 0.1, years: 10 },
  );
  const near = (figures: Record<string, number>) =>
    Object.fromEntries(Object.entries(figures).map(([name, x]) => [name, expect.closeTo(x, 9)]));
  // The loan has 40 rows and 72 readings.
  expect(used).toEqual(
    near({ cpuSeconds: 0.72, cpuCost: 0.0001, bytes: 20_000, diskCost: 0.00024, cost: 0.00034 }),
  );
  // A fiftieth of a core and 5 GB are its own for 73 days, a fifth of a year.
  expect(share).toEqual(
    near({ cpuSeconds: 126_144, cpuCost: 17.52, bytes: 5e9, diskCost: 1.2, cost: 18.72 }),
  );
});

const SERVERS = ['a:1', 'a:2', 'b:1'].map((peerAddress, i) => ({ id: i + 1, peerAddress }));

function view(serverId: number, hasCopy: boolean, transfersLed: number): Topology {
  return {
    serverId,
    servers: SERVERS,
    units: [{ id: 1, hasCopy, transfersLed }],
    usage: { cpuUs: 2e6, cores: 4, diskBytes: 1e9, rows: 10, keptBytes: 2_000 },
  } as unknown as Topology;
}

it('counts the replicas of a unit, and a host with two servers once', () => {
  expect(ratesOf([view(1, true, 100), view(2, false, 0), view(3, true, 20)], 1)).toEqual({
    cpuSecondsPerRow: 0.05,
    bytesPerRow: 400,
    cores: 8,
    diskBytes: 2e9,
  });
});

it('names a server that is too old, and makes up no price without a transfer', () => {
  const old = { ...view(2, true, 0), usage: undefined };
  expect(() => ratesOf([view(1, true, 1), old], 1)).toThrow(/^server 2 is too old/);
  expect(() => ratesOf([view(1, true, 0)], 1)).toThrow(/booked no transfer/);
});
