import { expect, it } from 'vitest';
import { votersOnly } from '../../../consensus/membership.ts';
import { nextPlacedMembers, type PlacedView } from './placed-members.ts';

/** The replica on server 3 moves to server 4, and server 9 is a full replica. */
const VIEW: PlacedView = {
  voters: [1, 2, 4],
  holders: [1, 2, 4, 9],
  isCaughtUp: () => true,
  canAgree: () => true,
};
const next = (voters: number[], learners: number[], view: Partial<PlacedView> = {}) =>
  nextPlacedMembers({ ...votersOnly(voters), learners }, { ...VIEW, ...view });

it("a new server joins as a learner, and then takes the old one's vote in one step", () => {
  expect(next([1, 2, 3], [9])).toEqual({ voters: [1, 2, 3], learners: [4, 9] });
  expect(next([1, 2, 3], [4, 9])).toEqual({ voters: [1, 2, 4], learners: [9] });
  expect(next([1, 2, 4], [9])).toBeNull();
});

it('the old server stays until the new one has caught up, and the new voters can commit', () => {
  expect(next([1, 2, 3], [4, 9], { isCaughtUp: (id) => id !== 4 })).toBeNull();
  expect(next([1, 2, 3], [4, 9], { canAgree: () => false })).toBeNull();
});

it('a full replica that loses its vote stays as a learner, and an unwanted learner is dropped', () => {
  expect(next([1, 2, 9], [4, 7])).toEqual({ voters: [1, 2, 4], learners: [9] });
});
