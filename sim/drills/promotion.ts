import { MINUTE_MS } from '../../proto/time.ts';
import type { Fault } from '../plan/faults.ts';
import type { TimedFault } from '../plan/plan.ts';
import { between, DEFAULT_LOAD, DEFAULT_SETUP, loseMainCity, loseZone } from './common.ts';
import type { Drill } from './drill.ts';
import { type ClusterRoles, needsFollowingCity, needsMajorityInOneCity } from './roles.ts';

/**
 * Time that operators take to confirm a disaster promotion after the first city stops responding.
 */
const DECIDED_MS = 1_000;
/** Time allowed from the operators' confirmation until the promoted server books transfers. */
const PROMOTED_MS = 15_000;
/** How long the far server must be isolated before it promotes itself. */
const WHEN_ALONE_MS = 30_000;
/** Bounds for a first city that resumes on its own, with the arbiter's consent. */
const RESUMES = { rtoMs: 5_000, longestAnswerMs: 5_000 } as const;

/**
 * Settings shared by the drills that lose a city. The rate is low, because a single server must
 * work off the whole backlog of the outage.
 */
const COMMON = {
  ...DEFAULT_SETUP,
  load: { ...DEFAULT_LOAD, perSecond: 2_000, crossings: 0.3, wideChains: 0.5 },
  unfit: needsFarServer,
  notLive: null,
} as const;
const WITH_ARBITER = { ...COMMON, survives: 'city', arbiter: true } as const;

export const promotion: Drill = {
  ...COMMON,
  name: 'promotion',
  hypothesis:
    'The first city is lost, and operators promote the far server. It books within 15 s of their confirmation, and lacks at most the last 50 ms, which programs send again.',
  faults: (durationMs, roles) => {
    const atMs = Math.round(durationMs / 3);
    return [...loseMainCity(roles, atMs, null), promote(atMs + DECIDED_MS)];
  },
  bounds: { promoted: true, banks: 1, rpoMs: 50, rtoMs: DECIDED_MS + PROMOTED_MS, failed: 0 },
};

export const cityCutOff: Drill = {
  ...COMMON,
  name: 'city-cut-off',
  hypothesis:
    'The first city is only cut off, and operators promote the far server by mistake. Without an arbiter two banks book until the line returns. Then the old servers stop, and programs send again what those had booked.',
  faults: (durationMs, roles) => {
    const cut = between(durationMs, 1 / 6, 5 / 6, cutOf(roles));
    return [cut, promote(cut.atMs + DECIDED_MS)];
  },
  unfit: (roles) =>
    roles.topology.layout?.survives === 'city'
      ? 'commits need two cities, so no second bank can arise'
      : needsFarServer(roles),
  bounds: { promoted: true, banks: 2, failed: 0 },
};

export const arbiterFarCityLost: Drill = {
  ...WITH_ARBITER,
  name: 'arbiter-far-city-lost',
  hypothesis:
    'Commits need two cities, and the far one is lost. With an arbiter the first city books again in all units within 5 s, and no acknowledged transfer is lost.',
  faults: (durationMs, roles) =>
    loseZone(roles, Math.round(durationMs / 3), null, roles.following[0]),
  bounds: { banks: 1, rpoMs: 0, ...RESUMES, failed: 0 },
};

export const arbiterFirstCityLost: Drill = {
  ...WITH_ARBITER,
  name: 'arbiter-first-city-lost',
  hypothesis:
    'Commits need two cities, and the first one is lost. With an arbiter the far server promotes itself and books within 60 s, and no acknowledged transfer is lost.',
  faults: (durationMs, roles) => {
    const atMs = Math.round(durationMs / 6);
    return [...loseMainCity(roles, atMs, null), promoteWhenAlone(atMs, durationMs)];
  },
  bounds: { promoted: true, banks: 1, rpoMs: 0, rtoMs: MINUTE_MS, failed: 0 },
};

export const arbiterCityCutOff: Drill = {
  ...WITH_ARBITER,
  name: 'arbiter-city-cut-off',
  hypothesis:
    'The line between the cities is cut, and both try to go on. The arbiter lets the first city book again within 5 s and refuses the promotion, so there is one bank.',
  faults: (durationMs, roles) => {
    const cut = between(durationMs, 1 / 6, 5 / 6, cutOf(roles));
    return [cut, promoteWhenAlone(cut.atMs, durationMs)];
  },
  bounds: { promoted: false, banks: 1, rpoMs: 0, ...RESUMES, failed: 0 },
};

function cutOf({ mainCity, farCity }: ClusterRoles): Fault {
  return { kind: 'cut', from: { city: mainCity }, to: { city: farCity } };
}

function needsFarServer(roles: ClusterRoles): string | null {
  if (roles.cities.length > 2) return 'it is for two cities; with more, run city-loss';
  return needsFollowingCity(roles) ?? needsMajorityInOneCity(roles);
}

function promote(atMs: number): TimedFault {
  return { atMs, forMs: null, what: { kind: 'promote' } };
}

/**
 * Returns the fault in which the far server promotes itself once it has been isolated for 30 s, or
 * for half of the run if that is shorter.
 */
function promoteWhenAlone(atMs: number, durationMs: number): TimedFault {
  const whenAloneMs = Math.min(WHEN_ALONE_MS, Math.round(durationMs / 2));
  return { atMs, forMs: null, what: { kind: 'promote', whenAloneMs } };
}
