import { describe, expect, it } from 'vitest';
import type { Topology, TopologyUnit } from '../../client/index.ts';
import { standstillTexts } from './standstill.ts';

const LED: Partial<TopologyUnit> = {
  leaderServerId: 1,
  term: 5,
  voters: [1, 2, 3],
  standbys: [],
  standstill: '',
};

/** Makes three servers with the same units, all led by server 1. */
function cluster(
  units: readonly Partial<TopologyUnit>[],
  changes: Readonly<Record<number, Partial<TopologyUnit>>> = {},
): Topology[] {
  return [1, 2, 3].map((serverId) => ({
    serverId,
    units: units.map((unit, i) => ({
      ...LED,
      id: i + 1,
      role: serverId === 1 ? 'leader' : 'follower',
      ...unit,
      ...changes[serverId],
    })),
  })) as unknown as Topology[];
}

const FULL = { standstill: 'disk full' };

describe('units that can book nothing', () => {
  it("are none while all is healthy, or only one follower's disk is full", () => {
    expect(standstillTexts(cluster([{}, {}]))).toEqual([]);
    expect(standstillTexts(cluster([{}, {}], { 2: FULL }))).toEqual([]);
  });

  it('are all of them once each disk is below its reserve', () => {
    expect(standstillTexts(cluster([{}, {}], { 1: FULL, 2: FULL, 3: FULL }))).toEqual([
      'units 1, 2 book nothing: disk full at its leader, server 1',
    ]);
  });

  it('are those whose leader has free space, but too few followers do', () => {
    expect(standstillTexts(cluster([{}], { 2: FULL, 3: FULL }))).toEqual([
      'unit 1 books nothing: disk full at server 2 and 3, and the others are not a majority',
    ]);
  });

  it("are those with one follower's disk full, and the other follower down", () => {
    expect(standstillTexts(cluster([{}], { 2: FULL }).slice(0, 2))).toEqual([
      'unit 1 books nothing: disk full at server 2, and the others are not a majority',
    ]);
    expect(standstillTexts(cluster([{}]).slice(0, 1))).toEqual([]);
  });

  it("are none if the full disk is a standby's", () => {
    const unit = { voters: [1, 2, 3, 4], standbys: [4] };
    expect(standstillTexts(cluster([unit], { 2: FULL }))).toEqual([]);
    const servers = cluster([unit], { 2: FULL });
    const [follower] = cluster([unit], { 1: { ...FULL, role: 'follower' } });
    expect(standstillTexts([...servers, { ...follower!, serverId: 4 }])).toEqual([]);
  });

  it('are those that nobody leads', () => {
    const leaderless = { leaderServerId: 0, role: 'candidate' as const };
    expect(standstillTexts(cluster([{}, leaderless]))).toEqual([
      'unit 2 books nothing: there is no leader',
    ]);
  });

  it('are those whose leader of the latest term waits for its audit log', () => {
    const units = cluster([{ standstill: 'audit log behind' }], {
      2: { standstill: '' },
      3: { standstill: '' },
    });
    expect(standstillTexts(units)).toEqual([
      'unit 1 books nothing: audit log behind at its leader, server 1',
    ]);
    const later = cluster([{}], {
      1: { standstill: 'audit log behind' },
      2: { role: 'leader', term: 6 },
    });
    expect(standstillTexts(later)).toEqual([]);
  });

  it("are not reported while the leader's server does not respond, which is reported separately", () => {
    expect(standstillTexts(cluster([{}]).slice(1))).toEqual([]);
  });
});
