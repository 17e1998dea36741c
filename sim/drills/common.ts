// What the drills share: the default load, the guaranteed bounds, and builders for faults.

import { MINUTE_MS } from '../../proto/time.ts';
import type { DrillBounds } from '../plan/bounds.ts';
import type { Fault, LinkTarget } from '../plan/faults.ts';
import type { LoadPlan, TimedFault } from '../plan/plan.ts';
import type { ClusterRoles } from './roles.ts';

/** The default load of a drill: 10,000 requests per second, mostly simple transfers. */
export const DEFAULT_LOAD: LoadPlan = {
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

/** The cluster, length and load of a drill, unless it overrides them. */
export const DEFAULT_SETUP = {
  topology: '1-1-1',
  weights: '1:1:0',
  units: 4,
  durationMs: MINUTE_MS,
  load: DEFAULT_LOAD,
} as const;

/**
 * Guaranteed recovery time after a server's process dies and its peers see the connections close.
 * See docs/concepts/guarantees.md.
 */
export const PROCESS_KILLED_MS = 300;
/** Guaranteed recovery time after a zone stops responding without closing any connection. */
export const ZONE_SILENT_MS = 800;
/** Minimum availability over a minute in which a zone is lost. */
export const AVAILABILITY = 0.99;
/** Minimum fraction of requests that are answered within 2 s. */
export const ANSWERED_WITHIN_2S = 0.999;
/** The bounds on availability and latency that most drills share. */
export const STAYS_AVAILABLE = { availability: AVAILABILITY, answeredWithin2s: ANSWERED_WITHIN_2S };
/**
 * Time allowed for a recovered zone to regain its leaders. It must catch up and keep up for 3 s,
 * and then each server hands back one leader every 0.5 s.
 */
export const FAIL_BACK_MS = 15_000;

/**
 * Delay between cutting a zone's links and cutting its power, so that no peer sees a connection
 * close.
 */
export const POWER_LAG_MS = 1;

/**
 * Returns the faults of a silent zone outage: its links are cut, then its power. A `forMs` of null
 * lasts until the load ends.
 */
export function loseZone(
  roles: ClusterRoles,
  atMs: number,
  forMs: number | null,
  zone = roles.leading,
): TimedFault[] {
  return [
    ...isolate(zoneLinks(roles, zone), atMs, forMs === null ? null : forMs + POWER_LAG_MS),
    { atMs: atMs + POWER_LAG_MS, forMs, what: { kind: 'crash', at: { zone } } },
  ];
}

/** Returns the faults of a silent outage of the leading city: its links are cut, then its power. */
export function loseMainCity(
  roles: ClusterRoles,
  atMs: number,
  forMs: number | null,
): TimedFault[] {
  const city = roles.mainCity;
  return [
    ...isolate(cityLinks(roles, city), atMs, forMs === null ? null : forMs + POWER_LAG_MS),
    { atMs: atMs + POWER_LAG_MS, forMs, what: { kind: 'crash', at: { city } } },
  ];
}

/** Returns faults that partition `links` while the servers keep running. */
export function isolate(
  links: readonly LinkTarget[],
  atMs: number,
  forMs: number | null,
): TimedFault[] {
  return links.map((link) => ({ atMs, forMs, what: { kind: 'cut', ...link } }));
}

/** Returns the network links from a zone to every other zone. */
export function zoneLinks({ zones }: Pick<ClusterRoles, 'zones'>, zone: string): LinkTarget[] {
  return zones.filter((to) => to !== zone).map((to) => ({ from: { zone }, to: { zone: to } }));
}

export function cityLinks({ cities }: ClusterRoles, city: string): LinkTarget[] {
  return cities.filter((to) => to !== city).map((to) => ({ from: { city }, to: { city: to } }));
}

export function recoveryText({ rtoMs, longestGapMs }: DrillBounds): string {
  return `${(rtoMs ?? longestGapMs)! / 1_000} s`;
}

/** Schedules a fault from `from` to `to`, which are fractions (0 to 1) of the run's length. */
export function between(durationMs: number, from: number, to: number, what: Fault): TimedFault {
  const atMs = Math.round(durationMs * from);
  return { atMs, forMs: Math.round(durationMs * to) - atMs, what };
}
