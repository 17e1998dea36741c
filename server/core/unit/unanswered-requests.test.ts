import { expect, it } from 'vitest';
import { UnansweredRequests } from './unanswered-requests.ts';

it('a request that arrives twice is registered once, until it is answered', () => {
  const underWay = new UnansweredRequests();
  expect(underWay.begin(2, 7, 100)).toEqual({ isCancelled: false });
  expect(underWay.begin(2, 7, 100)).toBe(null);
  expect(underWay.begin(3, 7, 100)).not.toBe(null);
  underWay.end(2, 7, 100);
  expect(underWay.find(2, 7, 100)).toBeUndefined();
  expect(underWay.begin(2, 7, 100)).not.toBe(null);
});

it("a request counts as cancelled if it was withdrawn, or its sender's process has ended", () => {
  const underWay = new UnansweredRequests();
  const asked = [1, 2, 3].map((ref) => underWay.begin(2, 7, ref)!);
  const other = underWay.begin(3, 7, 1)!;
  underWay.cancel(2, 6, [1]); // Process 6 is the one before process 7.
  underWay.cancel(2, 7, [2, 99]);
  expect(asked.map(({ isCancelled }) => isCancelled)).toEqual([false, true, false]);
  expect(underWay.begin(2, 8, 1)).not.toBe(null);
  expect(asked.map(({ isCancelled }) => isCancelled)).toEqual([true, true, true]);
  expect(other.isCancelled).toBe(false);
  underWay.forget(3, 7); // Process 7 still runs.
  expect(other.isCancelled).toBe(false);
  underWay.forget(3);
  expect(other.isCancelled).toBe(true);
});
