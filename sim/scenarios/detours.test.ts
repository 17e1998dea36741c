import { describe, expect, it } from 'vitest';
import { TransferStatus } from '../../ledger/status.ts';
import { LinkedUnits } from '../testing/linked-units.ts';

const { created, exists } = TransferStatus;

/**
 * Two units are led in two zones of a city. The result is how long a transfer between them takes
 * once their line is cut.
 */
function answeredAfterMs(cuts: readonly [number, number][], ...units: readonly number[]): number {
  const linked = new LinkedUnits(Number(process.env.EVENKEEL_SEED ?? 1) >>> 0, 2);
  const { network, scheduler, hosts } = linked.world;
  const leaders = [1, 2].map(
    (unit) => hosts.find(({ server }) => server === linked.leaderServer(unit))!.id,
  );
  expect(leaders.toSorted((a, b) => a - b)).toEqual([1, 2]);
  for (const [from, to] of cuts) network.cut(leaders[from - 1]!, leaders[to - 1]!);
  const startUs = scheduler.nowUs;
  const first = linked.send(77, ...units);
  linked.until(() => first.statuses !== null);
  const tookMs = (scheduler.nowUs - startUs) / 1_000;
  expect([created, exists]).toContain(first.statuses![0]);
  const startNextUs = scheduler.nowUs;
  const next = linked.send(99, ...units);
  linked.until(() => next.statuses !== null);
  // The transfer takes three commits of the city, and the way by the far zone there and back.
  expect((scheduler.nowUs - startNextUs) / 1_000).toBeLessThan(150);
  return tookMs;
}

describe('while the link between the leaders of two units is cut', () => {
  it.each<[string, [number, number][]]>([
    [
      'both ways',
      [
        [1, 2],
        [2, 1],
      ],
    ],
    ['from the first to the second', [[1, 2]]],
    ['from the second to the first', [[2, 1]]],
  ])('money goes from one to the other by way of a third server (%s)', (_, cuts) => {
    expect(answeredAfterMs(cuts, 1, 2)).toBeLessThan(2_000);
  });

  it('so does a chain that comes back to its first unit', () => {
    expect(
      answeredAfterMs(
        [
          [1, 2],
          [2, 1],
        ],
        1,
        2,
        1,
      ),
    ).toBeLessThan(2_000);
  });
});
