import { expect, it } from 'vitest';
import { encodeMembership, votersOnly } from '../../consensus/membership.ts';
import { EntryKind } from '../../consensus/types.ts';
import type { CheckedRun } from './checker.ts';
import { membershipValid } from './members.ts';
import { SafetyWatch } from './watch.ts';

const places = ['hz1', 'hz1', 'hz2', 'sh1'].map((zone, i) => ({ id: i + 1, zone }));

/** The unit's log holds these changes, each with the registry's entry that it follows. */
function found(...changes: readonly [voters: number[], follows: number][]): string[] {
  const watch = new SafetyWatch();
  changes.forEach(([voters, follows], i) => {
    const payload = encodeMembership({ ...votersOnly(voters), follows });
    watch.entry(1, 1, { index: i + 1, term: 1, kind: EntryKind.membership, payload }, null, 0);
  });
  const run = { world: { topology: { units: 1 }, places }, watch } as unknown as CheckedRun;
  return membershipValid.check(run).findings.map(({ text }) => text);
}

it('a membership change may not follow an older registry entry than the previous change', () => {
  expect(found([[1, 3, 4], 2], [[2, 3, 4], 2], [[1, 3, 4], 5])).toEqual([]);
  expect(found([[1, 3, 4], 5], [[2, 3, 4], 2])).toEqual([
    'unit 1, entry 2: it follows entry 2 after 5',
  ]);
});

it('a membership change may not give a zone half of the votes if fewer voters would avoid it', () => {
  expect(found([[1, 2, 3, 4], 2])).toEqual([
    'unit 1, entry 1: of the voters 1, 2, 3, 4 half are in one zone',
  ]);
  // Between two zones no choice is better, and older releases let all vote.
  expect(found([[1, 2, 3], 2])).toEqual([]);
  expect(found([[1, 2, 3, 4], 0])).toEqual([]);
});

it('voters that an older release chose are accepted until the voters change', () => {
  expect(found([[1, 2, 3, 4], 0], [[1, 2, 3, 4], 2], [[1, 3, 4], 2])).toEqual([]);
  expect(found([[1, 3, 4], 0], [[1, 2, 3, 4], 2])).toHaveLength(1);
});
