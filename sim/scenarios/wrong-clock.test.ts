import { describe, expect, it } from 'vitest';
import { DAY_MS } from '../../proto/time.ts';
import { startedWorld } from '../testing/started-world.ts';
import { WALL_START_NS } from '../world/host.ts';

const UNITS = 2;

/**
 * Cuts the power of all servers. Then starts server 1, whose clock is off by `offsetMs`, and the
 * remote server 3, and books for a while.
 */
function afterPowerCut(offsetMs: number) {
  const run = startedWorld(1, UNITS);
  const { world, load, runMs, until, leads } = run;
  for (const id of [1, 2, 3]) world.kill(id);
  runMs(5_000);
  world.host(1).clockOffsetMs = offsetMs;
  for (const id of [1, 3]) world.restart(id);
  const electionMs = until('server 1 leads', () => leads(1) === UNITS);
  load.start(200);
  until('transfers booked', () => load.answered >= 100);
  const server = world.host(1).server!;
  const trueMs = () => Number(WALL_START_NS / 1_000_000n) + world.scheduler.nowUs / 1_000;
  /** Returns how far the latest timestamp is ahead of the true time. */
  const aheadMs = () =>
    Math.max(...server.units.map(({ machine }) => Number(machine.lastTimestamp / 1_000_000n))) -
    trueMs();
  return { ...run, server, trueMs, aheadMs, electionMs };
}

describe('with two servers up', () => {
  it.each([700, 40 * DAY_MS])('a leader that is %i ms ahead books by the slower clock', (ms) => {
    const { world, server, aheadMs, trueMs } = afterPowerCut(ms);
    for (const offMs of [aheadMs(), server.time.reachedMs - trueMs()]) {
      expect(offMs).toBeLessThanOrEqual(0);
      expect(offMs).toBeGreaterThan(-200);
    }
    const errorsMs = [1, 3].map((id) => world.host(id).server!.health.clockErrorMs);
    expect(errorsMs).toEqual([expect.closeTo(ms / 2, -1), expect.closeTo(-ms / 2, -1)]);
  });

  it('a wrong clock does not delay the election', () => {
    // The servers were idle, so no replica waits because of a torn log flush.
    for (const ms of [40 * DAY_MS, -40 * DAY_MS])
      expect(afterPowerCut(ms).electionMs).toBeLessThan(1_000);
  });

  it('a clock that is behind stops the time, but not the booking, until a third is up', () => {
    const { world, runMs, aheadMs } = afterPowerCut(-40 * DAY_MS);
    expect(aheadMs()).toBeLessThan(-5_000);
    expect(aheadMs()).toBeGreaterThan(-20_000);
    world.restart(2);
    runMs(2_000);
    expect(Math.abs(aheadMs())).toBeLessThan(200);
  });
});

it('a server that starts alone vouches for no time beyond its books', () => {
  const { world, runMs } = startedWorld(2, UNITS);
  const before = world.host(1).server!.time;
  expect(before.isKnown).toBe(true);
  for (const id of [1, 2, 3]) world.kill(id);
  world.host(1).clockOffsetMs = 40 * DAY_MS;
  world.restart(1);
  runMs(1_000);
  const { reachedMs, isKnown } = world.host(1).server!.time;
  expect(isKnown).toBe(false);
  expect(reachedMs).toBeGreaterThan(0);
  expect(reachedMs).toBeLessThanOrEqual(before.reachedMs);
});
