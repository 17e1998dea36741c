import type { Bounds } from '../plan/bounds.ts';
import type { Direction, Fault } from '../plan/faults.ts';
import type { LoadPlan, TimedFault } from '../plan/plan.ts';
import type { Roles } from './roles.ts';

/** Drills share the usual load, what the design promises, and zones that fall silent. */

/** Most of the 10,000 requests a second are plain transfers. */
export const USUAL_LOAD: LoadPlan = {
  perSecond: 10_000,
  accounts: 10_000,
  popularity: 'uniform',
  crossings: 0.1,
  twoPhase: 0.05,
  chains: 0.02,
  reads: 0.05,
  repeats: 0.02,
  shape: 'steady',
};

export const MINUTE_MS = 60_000;

/**
 * Units are served again so soon after a process is known to be dead, and after a zone just falls
 * silent, as docs/concepts/guarantees.md promises.
 */
export const PROCESS_KILLED_MS = 300;
export const ZONE_SILENT_MS = 800;
/** The minute in which a zone goes must have this availability. */
export const AVAILABILITY = 0.99;
export const ANSWERED_WITHIN_2S = 0.999;
/**
 * A zone that is back catches up, keeps up for 3 s, and then each server gives a leader back in
 * half a second.
 */
export const FAIL_BACK_MS = 15_000;

/** Lines go just before the power, so that nobody is told that a process has ended. */
export const DARK_MS = 1;

/** The zone loses its power and its lines. */
export function loseZone(
  roles: Roles,
  atMs: number,
  forMs: number | null,
  zone = roles.leading,
): TimedFault[] {
  return [
    ...isolate(zoneLines(roles, zone), atMs, forMs === null ? null : forMs + DARK_MS),
    { atMs: atMs + DARK_MS, forMs, what: { kind: 'crash', at: { zone } } },
  ];
}

export function loseMainCity(roles: Roles, atMs: number, forMs: number | null): TimedFault[] {
  const city = roles.mainCity;
  return [
    ...isolate(cityLines(roles, city), atMs, forMs === null ? null : forMs + DARK_MS),
    { atMs: atMs + DARK_MS, forMs, what: { kind: 'crash', at: { city } } },
  ];
}

/** The lines are cut both ways, and the servers go on. */
export function isolate(
  lines: readonly Direction[],
  atMs: number,
  forMs: number | null,
): TimedFault[] {
  return lines.map((line) => ({ atMs, forMs, what: { kind: 'cut', ...line } }));
}

/** Gives the lines from a zone to all others. */
export function zoneLines({ zones }: Pick<Roles, 'zones'>, zone: string): Direction[] {
  return zones.filter((to) => to !== zone).map((to) => ({ from: { zone }, to: { zone: to } }));
}

export function cityLines({ cities }: Roles, city: string): Direction[] {
  return cities.filter((to) => to !== city).map((to) => ({ from: { city }, to: { city: to } }));
}

export function recoveryText({ rtoMs, longestGapMs }: Bounds): string {
  return `${(rtoMs ?? longestGapMs)! / 1_000} s`;
}

/** The fault begins and ends at shares of the run. */
export function between(durationMs: number, from: number, to: number, what: Fault): TimedFault {
  const atMs = Math.round(durationMs * from);
  return { atMs, forMs: Math.round(durationMs * to) - atMs, what };
}
