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
  it('are none while all is well, or one disk is full that does not lead', () => {
    expect(standstillTexts(cluster([{}, {}]))).toEqual([]);
    expect(standstillTexts(cluster([{}, {}], { 2: FULL }))).toEqual([]);
  });

  it('are all of them once each disk is below its reserve', () => {
    expect(standstillTexts(cluster([{}, {}], { 1: FULL, 2: FULL, 3: FULL }))).toEqual([
      'units 1, 2 book nothing: disk full at its leader, server 1',
    ]);
  });

  it('are those whose leader has room, and too few that follow', () => {
    expect(standstillTexts(cluster([{}], { 2: FULL, 3: FULL }))).toEqual([
      'unit 1 books nothing: disk full at server 2 and 3, and the others are not a majority',
    ]);
  });

  it('are none where a full disk is that of a server which only stands by', () => {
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

  it('are those whose leader waits for its audit log, as its latest term has it', () => {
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

  it('are not told of while the server that leads does not answer: that is told by itself', () => {
    expect(standstillTexts(cluster([{}]).slice(1))).toEqual([]);
  });
});
