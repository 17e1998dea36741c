import { between, DEFAULT_SETUP, loseZone, recoveryText } from './common.ts';
import type { Drill } from './drill.ts';
import { needsThreeZones } from './roles.ts';

/** Duration of a lookup while the first of two name servers is silent. See resolv.conf(5). */
const LOOKUP_MS = 5_000;
/** The longest time for which the second zone is down. */
const DOWN_MS_MAX = 600;
/**
 * Time allowed beyond the lookup: for the restart, the wait of 2.1 s if the crash tore a log flush,
 * the election and the clients' backoff.
 */
const RESTART_MS = 3_000;

export const slowDns: Drill = {
  name: 'slow-dns',
  hypothesis: ({ leading, second }, bounds) =>
    `${leading} is lost with the first name server, so that DNS lookups take 5 s. When ${second} then restarts, all units serve again within ${recoveryText(bounds)}.`,
  ...DEFAULT_SETUP,
  faults: (durationMs, roles) => {
    // Only the zone that restarts notices the slow lookups. The others know their peers' addresses.
    const at = { zone: roles.second };
    const downMs = Math.min(Math.round(durationMs / 100), DOWN_MS_MAX);
    return [
      ...loseZone(roles, Math.round(durationMs / 6), null),
      between(durationMs, 1 / 6, 1, { kind: 'slow lookup', at, ms: LOOKUP_MS }),
      { atMs: Math.round(durationMs * 0.33), forMs: downMs, what: { kind: 'crash', at } },
    ];
  },
  unfit: needsThreeZones,
  bounds: { longestGapMs: LOOKUP_MS + RESTART_MS },
  notLive: "servers on this machine use IP addresses, so they don't ask DNS",
};
