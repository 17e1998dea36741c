import type { Fault } from '../plan/faults.ts';
import type { TimedFault } from '../plan/plan.ts';
import type { Drill } from './drill.ts';
import { AVAILABILITY, between, MINUTE_MS, USUAL_LOAD, ZONE_SILENT_MS } from './parts.ts';

/** Servers restart one after the other. After the last upgrade the units take the new version. */
const STEPS: readonly Fault[] = [
  { kind: 'upgrade', at: { server: 1 } },
  { kind: 'upgrade', at: { server: 2 } },
  { kind: 'upgrade', at: { server: 3 } },
  { kind: 'downgrade', at: { server: 1 } },
];
/** Each server is down for this share of its turn. */
const DOWN = 0.25;

export const rollingUpgrade: Drill = {
  name: 'rolling-upgrade',
  hypothesis:
    'When servers are upgraded one after the other under full load, no request fails. Once all are upgraded the cluster version rises, and the older release is refused.',
  topology: '1-1-1',
  weights: '1:1:0',
  units: 4,
  durationMs: MINUTE_MS,
  load: USUAL_LOAD,
  faults: (durationMs) =>
    STEPS.map((what, i): TimedFault => {
      const at = (share: number) => (i + share) / STEPS.length;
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
