import type { ServerId } from '../../consensus/types.ts';
import { World } from '../world/world.ts';
import { ScenarioLoad } from './scenario-load.ts';

const SECOND_US = 1_000_000;
const LIMIT_US = 20 * SECOND_US;

/**
 * Simulated time between two polls of a condition. A poll costs more than most simulation events.
 */
const POLL_US = 5_000;

/**
 * Starts a simulated cluster of 3 servers, and runs it until servers 1 and 2 each lead half of the
 * units. Returns it with a load that is ready to start, its log lines and helpers to run it.
 */
export function startedWorld(seed: number, units: number) {
  const lines: { timeUs: number; server: ServerId; text: string }[] = [];
  const world = new World({
    seed,
    units,
    log: (timeUs, server, _level, text) => lines.push({ timeUs, server, text }),
  });
  const { scheduler } = world;
  /**
   * Runs the simulation until the condition holds, and returns how many ms that took. Throws after
   * 20 s.
   */
  const until = (what: string, isDone: () => boolean): number => {
    const startUs = scheduler.nowUs;
    while (!isDone()) {
      if (scheduler.nowUs - startUs > LIMIT_US) {
        throw new Error(`not within ${LIMIT_US / SECOND_US} s: ${what}`);
      }
      scheduler.run(scheduler.nowUs + POLL_US);
    }
    return (scheduler.nowUs - startUs) / 1_000;
  };
  const runMs = (ms: number) => scheduler.run(scheduler.nowUs + ms * 1_000);
  const leads = (id: ServerId): number =>
    world.host(id).server?.units.filter(({ group }) => group.serving).length ?? 0;
  world.start();
  const load = new ScenarioLoad(world, seed, 4 * units);
  until('accounts created', () => load.isReady);
  until('leaders home', () => leads(1) === units / 2 && leads(2) === units / 2);
  // Let the last leadership transfer finish.
  runMs(1_000);
  return { world, load, lines, leads, until, runMs };
}
