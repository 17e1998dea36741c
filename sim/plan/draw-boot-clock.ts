import { DAY_MS } from '../../proto/time.ts';
import type { Random } from '../world/random.ts';
import { clusterOf } from './cluster.ts';
import type { RunPlan, TimedFault } from './plan.ts';

/**
 * Draws a power cut after which one server starts with a clock that is up to 50 years ahead or
 * behind. In half of the cases all servers lose power. In half, another server stays down for
 * longer, so that the majority may need the one with the wrong clock.
 */
export function drawBootClock(random: Random, plan: RunPlan): TimedFault[] {
  const servers = clusterOf(plan).servers.map(({ id }) => id);
  const wrong = random.pick(servers);
  const late = random.chance(0.5) ? random.pick(servers.filter((id) => id !== wrong)) : 0;
  const cut = random.chance(0.5) ? servers : servers.filter((id) => id === wrong || id === late);
  const atMs = random.below(plan.durationMs >> 1);
  const leftMs = plan.durationMs - atMs;
  const ms = drawClockErrorMs(random);
  const crashes = cut.map((server): TimedFault => {
    const forMs = 1 + random.below(server === late ? leftMs : leftMs >> 3);
    return { atMs, forMs, what: { kind: 'crash', at: { server } } };
  });
  const forMs = random.chance(0.5) ? null : 1 + random.below(leftMs);
  return [...crashes, { atMs, forMs, what: { kind: 'clock jump', at: { server: wrong }, ms } }];
}

/** Draws the error of a clock at boot: from a day to 50 years, and mostly ahead. */
export function drawClockErrorMs(random: Random): number {
  return random.pick([1, 1, -1]) * (1 + random.below(random.pick([2, 60, 18_000]))) * DAY_MS;
}
