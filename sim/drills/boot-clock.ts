import { DAY_MS } from '../../proto/time.ts';
import { between, DEFAULT_SETUP } from './common.ts';
import type { Drill } from './drill.ts';
import { needsThreeServers, needsThreeZones } from './roles.ts';

const POWER_CUT_MS = 1_000;
/**
 * Time for which a replica whose last log flush was torn by the power cut votes for no candidate
 * that is missing that flush, with the default timeouts. It waits because the zone that stays down
 * might hold that flush.
 */
const TORN_FLUSH_WAIT_MS = 2_100;
/** Time allowed for an election once the replicas vote, even in a remote city. */
const ELECTION_MS = 2_000;

export const bootClock: Drill = {
  name: 'boot-clock',
  hypothesis: ({ leading, second }) =>
    `After a power cut, ${leading} starts with a clock that is 40 days ahead, and ${second} stays down. Booking resumes by the slower clock, and no hold expires early.`,
  ...DEFAULT_SETUP,
  faults: (durationMs, { zones, leading, second }) => {
    const atMs = Math.round(durationMs / 4);
    return [
      ...zones.map((zone) => ({
        atMs,
        forMs: zone === second ? null : POWER_CUT_MS,
        what: { kind: 'crash', at: { zone } } as const,
      })),
      between(durationMs, 1 / 4, 3 / 4, {
        kind: 'clock jump',
        at: { zone: leading },
        ms: 40 * DAY_MS,
      }),
    ];
  },
  unfit: (roles) => needsThreeZones(roles) ?? needsThreeServers(roles),
  hasFixedRecoveryBounds: true,
  bounds: { longestGapMs: POWER_CUT_MS + TORN_FLUSH_WAIT_MS + ELECTION_MS },
  notLive: 'real processes on one machine have one clock',
};
