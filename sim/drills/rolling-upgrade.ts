import type { Fault } from '../plan/faults.ts';
import type { TimedFault } from '../plan/plan.ts';
import { AVAILABILITY, between, DEFAULT_SETUP, ZONE_SILENT_MS } from './common.ts';
import type { Drill } from './drill.ts';
import type { ClusterRoles } from './roles.ts';

/**
 * Returns an upgrade of each server, and then one downgrade. The downgrade must be refused, because
 * the cluster version rises after the last upgrade.
 */
function stepsOf({ topology: { servers } }: ClusterRoles): Fault[] {
  return [
    ...servers.map(({ id }): Fault => ({ kind: 'upgrade', at: { server: id } })),
    { kind: 'downgrade', at: { server: servers[0]!.id } },
  ];
}

/** Fraction of its time slot for which each server is down. */
const DOWN = 0.25;

export const rollingUpgrade: Drill = {
  name: 'rolling-upgrade',
  hypothesis:
    'When servers are upgraded one after the other under full load, no request fails. Once all are upgraded the cluster version rises, and the older release is refused.',
  ...DEFAULT_SETUP,
  faults: (durationMs, roles) =>
    stepsOf(roles).map((what, i, steps): TimedFault => {
      const at = (share: number) => (i + share) / steps.length;
      return between(durationMs, at(0.2), at(0.2 + DOWN), what);
    }),
  bounds: {
    availability: AVAILABILITY,
    answeredWithin2s: 1,
    longestGapMs: ZONE_SILENT_MS,
    failed: 0,
    olderRefused: 1,
  },
  notLive: 'all servers are started from this one release',
};
