import { expect, it } from 'vitest';
import { votersOnly } from '../../../consensus/membership.ts';
import { type Layout, sitesOf, waiverOf } from '../topology.ts';
import { hasEveryCommit } from './two-cities.ts';

const PLACES = {
  zones: ['hz1', 'hz2', 'sh1'].map((name) => ({ name, city: name.slice(0, 2), leaderWeight: 1 })),
  servers: ['hz1', 'hz2', 'sh1'].map((zone, i) => ({ id: i + 1, zone })),
};
const PLAIN: Layout = { survives: 'city', keepers: [], placements: [] };
const [OLD, FLOOR] = [waiverOf(1, 4), waiverOf(2, 0)];

it.each([
  [
    'an arbiter',
    { ...PLAIN, arbiter: { url: 's3://abc', city: 'hz', generation: 1 } },
    [OLD, OLD],
    false,
  ],
  ['a dropped arbiter whose waivers one group could still use', PLAIN, [FLOOR, OLD], false],
  ['a dropped arbiter whose waivers are all ruled out', PLAIN, [FLOOR, FLOOR], true],
])(
  'the far server knows by itself whether it has every commit, with %s',
  (_, layout, waivers, has) => {
    const memberships = waivers.map((waiver) => ({
      ...votersOnly([1, 2, 3]),
      inTwoCities: true as const,
      waiver,
    }));
    expect(hasEveryCommit(3, memberships, { ...PLACES, layout }, sitesOf(PLACES))).toBe(has);
  },
);
