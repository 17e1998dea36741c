import { MINUTE_MS } from '../../proto/time.ts';
import { ANSWERED_WITHIN_2S, between, DEFAULT_LOAD, DEFAULT_SETUP, loseZone } from './common.ts';
import type { Drill } from './drill.ts';
import { type ClusterRoles, needsThreeZones } from './roles.ts';

/**
 * Longest outage allowed for a unit. It may lose its leader during a leadership transfer, and then
 * suffers both pauses.
 */
const GAP_MS = 1_500;

export const moveEveryUnit: Drill = {
  name: 'move-every-unit',
  hypothesis:
    'While the leading replica of every unit moves to another server, the leading zone and then another fall silent for a while; every unit arrives, is deleted where it was, and no request fails.',
  ...DEFAULT_SETUP,
  topology: '3-3-3',
  faults: (durationMs, roles) => {
    const moves = between(durationMs, 0.2, 1, { kind: 'move', place: 0 });
    const lostMs = Math.round(durationMs / 6);
    // Lose the first zone while the first snapshots are being sent.
    const firstMs = moves.atMs + Math.min(200, lostMs);
    return [
      moves,
      ...loseZone(roles, firstMs, lostMs),
      ...loseZone(roles, Math.round(durationMs * 0.65), lostMs, roles.following[0] ?? roles.second),
    ];
  },
  unfit: (roles) =>
    needsFreeServer(roles) ??
    (roles.topology.layout?.placements.length ? null : 'all units are on all servers'),
  bounds: { answeredWithin2s: ANSWERED_WITHIN_2S, longestGapMs: GAP_MS, failed: 0 },
  notLive: "'evenkeel bench rooms' moves units between real servers",
};

export const moveUnit: Drill = {
  name: 'move-unit',
  hypothesis:
    'The leading replica of a unit moves to another server of its zone and back, and every request is answered within 0.3 s.',
  ...DEFAULT_SETUP,
  topology: '2-2-1',
  durationMs: MINUTE_MS / 3,
  load: { ...DEFAULT_LOAD, perSecond: 3_000 },
  faults: (durationMs) => [
    between(durationMs, 0.1, 1, { kind: 'balance' }),
    between(durationMs, 0.5, 1, { kind: 'move', unit: 1, place: 0, andBack: true }),
  ],
  unfit: needsFreeServer,
  bounds: { longestAnswerMs: 300, failed: 0 },
  notLive: moveEveryUnit.notLive,
};

/** Returns why the cluster has no server that a leader's replica could move to, or null. */
function needsFreeServer(roles: ClusterRoles): string | null {
  const { topology, zones, following } = roles;
  const isSingle = (name: string): boolean =>
    topology.servers.filter(({ zone }) => zone === name).length < 2;
  const full = zones.find((zone) => !following.includes(zone) && isSingle(zone));
  if (full !== undefined) return `${full} has no second server that a replica could move to`;
  return topology.copies! < topology.servers.length
    ? needsThreeZones(roles)
    : 'all units are on all servers';
}
