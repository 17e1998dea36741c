import { describe, expect, it } from 'vitest';
import { LeaderLookup } from './leader-lookup.ts';

/** The result lists who is asked, while each server refuses and names what `says` gives. */
function asked(says: Readonly<Record<number, number>>, times: number): number[] {
  const lookup = new LeaderLookup(
    () => 0,
    () => [4, 5, 6],
  );
  return Array.from({ length: times }, () => {
    const { current } = lookup;
    // Two requests were on their way to that server.
    for (const _ of [1, 2]) lookup.refused(current, says[current] ?? 0);
    return current;
  });
}

describe('a server without a replica', () => {
  it('tries the listed servers in rotation', () => {
    expect(asked({}, 4)).toEqual([4, 5, 6, 4]);
  });

  it('follows a hint, and drops one that leads nowhere', () => {
    expect(asked({ 4: 9 }, 4)).toEqual([4, 9, 5, 6]);
  });

  it('leaves servers that name each other', () => {
    expect(asked({ 4: 9, 9: 4 }, 12)).toContain(6);
  });

  it('stays with the server that answers, until that is down', () => {
    const lookup = new LeaderLookup(
      () => 0,
      () => [4, 5, 6],
    );
    lookup.refused(4, 5);
    lookup.answered(5);
    lookup.forget(4);
    expect(lookup.current).toBe(5);
    lookup.forget(5);
    expect(lookup.current).toBe(6);
  });
});
