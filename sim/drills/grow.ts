import { ANSWERED_WITHIN_2S, between, DEFAULT_LOAD, DEFAULT_SETUP, loseZone } from './common.ts';
import type { Drill } from './drill.ts';
import { needsThreeServers, needsThreeZones } from './roles.ts';

export const grow: Drill = {
  name: 'grow',
  hypothesis:
    'A server joins in each zone, and a spare unit moves to them and gets new customers, while the zone that leads unit 1 falls silent; no request fails, and no replica of unit 1 is copied.',
  ...DEFAULT_SETUP,
  spareUnits: 3,
  load: { ...DEFAULT_LOAD, perSecond: 3_000, newAccounts: 0.01, spareRests: 0.55 },
  faults: (durationMs, roles) => {
    const moves = between(durationMs, 0.5, 1, { kind: 'balance' });
    const lostMs = Math.round(durationMs / 6);
    return [
      // Place the units first: unplaced units would be copied to every new server.
      between(durationMs, 0, 0.1, { kind: 'balance' }),
      ...roles.zones.map((zone) => between(durationMs, 0.1, 0.5, { kind: 'add server', zone })),
      moves,
      // Lose the zone while the first snapshot is being sent.
      ...loseZone(roles, moves.atMs + Math.min(200, lostMs), lostMs),
    ];
  },
  unfit: (roles) => {
    const { units, spareUnits = 0 } = roles.topology;
    if (spareUnits === 0 || units - spareUnits > 1) return 'it needs one busy unit and spare ones';
    return needsThreeZones(roles) ?? needsThreeServers(roles);
  },
  bounds: { answeredWithin2s: ANSWERED_WITHIN_2S, failed: 0 },
  notLive: 'a live drill adds no servers',
};
