import type { ServerId } from '../../consensus/types.ts';
import { World, type WorldOptions } from '../world/world.ts';
import { pollUntil } from './run-until.ts';
import { ScenarioLoad } from './scenario-load.ts';

/**
 * Starts a simulated cluster of 3 servers, and runs it until servers 1 and 2 each lead half of the
 * units. Returns it with a load that is ready to start, its log lines and helpers to run it.
 */
export function startedWorld(seed: number, units: number, more: Pick<WorldOptions, 'server'> = {}) {
  const lines: { timeUs: number; server: ServerId; text: string }[] = [];
  const world = new World({
    seed,
    units,
    ...more,
    log: (timeUs, server, _level, text) => lines.push({ timeUs, server, text }),
  });
  /**
   * Runs the simulation until the condition holds, and returns how many ms that took. Throws after
   * 20 s.
   */
  const until = (what: string, isDone: () => boolean): number =>
    pollUntil(world, what, isDone, { pollMs: 5, seconds: 20 });
  const runMs = (ms: number) => world.scheduler.runMs(ms);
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
