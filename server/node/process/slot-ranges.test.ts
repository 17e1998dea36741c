import { expect, it } from 'vitest';
import { slotRanges } from './slot-ranges.ts';

it("merges each unit's slots into ranges, also where a unit has several", () => {
  const ranges = slotRanges(Uint16Array.of(3, 3, 1, 3, 2, 2));
  expect([...ranges]).toEqual([
    [
      3,
      [
        { first: 0, last: 1 },
        { first: 3, last: 3 },
      ],
    ],
    [1, [{ first: 2, last: 2 }]],
    [2, [{ first: 4, last: 5 }]],
  ]);
});
