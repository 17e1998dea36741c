import { describe, expect, it } from 'vitest';
import { votersOnly } from '../../../consensus/membership.ts';
import { survivesAnyZone } from './voters.fixture.ts';
import { type VoterCandidate, zoneSafeVoters } from './voters.ts';

/** Each size is the number of servers in a zone; they are numbered zone by zone. */
function servers(...sizes: number[]): VoterCandidate[] {
  return sizes
    .flatMap((size, zone) => new Array<string>(size).fill(`z${zone}`))
    .map((zone, i) => ({ id: i + 1, zone }));
}

const SIZES = [0, 1, 2, 3];
const ALL = SIZES.flatMap((a) =>
  SIZES.flatMap((b) => SIZES.flatMap((c) => [0, 1, 2].map((d) => [a, b, c, d]))),
);

it('are as many as can be, an odd number, and none where the loss of some zone must stop them', () => {
  for (const sizes of ALL) {
    const all = servers(...sizes);
    let most = 0;
    for (let chosen = 1; chosen < 2 ** all.length; chosen += 1) {
      const some = all.flatMap(({ id }) => ((chosen >> (id - 1)) & 1 ? [id] : []));
      if (some.length % 2 === 1 && some.length > most && survivesAnyZone(votersOnly(some), all))
        most = some.length;
    }
    const voters = zoneSafeVoters(all);
    expect([sizes, voters?.length ?? 0]).toEqual([sizes, most]);
    expect(voters === null || survivesAnyZone(votersOnly(voters), all)).toBe(true);
  }
});

it.each([
  [
    [1, 1, 1],
    [1, 2, 3],
  ],
  [
    [2, 1, 1],
    [1, 3, 4],
  ],
  [
    [2, 2, 1],
    [1, 2, 3, 4, 5],
  ],
  [
    [2, 2, 2],
    [1, 2, 3, 4, 5],
  ],
  [
    [3, 1, 1],
    [1, 4, 5],
  ],
  [
    [1, 1, 1, 1],
    [1, 2, 3],
  ],
  [[3, 3], null],
  [[5], null],
])('of %j servers in the zones these vote: %j', (sizes, voters) => {
  expect(zoneSafeVoters(servers(...sizes))).toEqual(voters);
});

it('prefer earlier candidates', () => {
  expect(zoneSafeVoters(servers(2, 2, 2).toReversed())).toEqual([6, 5, 4, 3, 2]);
});

describe('voters under further rules', () => {
  const among = (...zones: string[]) => zones.map((zone, i) => ({ id: i + 1, zone }));
  const byCity = (zones: string[]) => ({ cityOf: (id: number) => zones[id - 1]!.slice(0, 2) });

  it('are no more than asked for, and one a zone if asked', () => {
    const nine = among('a', 'a', 'a', 'b', 'b', 'b', 'c', 'c', 'c');
    expect(zoneSafeVoters(nine, { votersMax: 5 })).toEqual([1, 2, 4, 5, 7]);
    expect(zoneSafeVoters(nine, { votersMax: 5, perZoneMax: 1 })).toEqual([1, 4, 7]);
  });

  it('survive the loss of any one of three cities, and are in both of two', () => {
    const three = ['hz1', 'hz2', 'hz3', 'sh1', 'bj1'];
    expect(zoneSafeVoters(among(...three), byCity(three))).toEqual([1, 4, 5]);
    const two = ['hz1', 'hz2', 'hz3', 'sh1'];
    expect(zoneSafeVoters(among(...two), byCity(two))).toEqual([1, 2, 4]);
  });
});
