import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { SequenceRuns } from './sequence-runs.ts';

const sequence = fc.integer({ min: 1, max: 24 });
const members = fc.uniqueArray(
  fc.record({
    unit: fc.nat(1),
    sequence,
    value: fc.nat(1),
    shift: fc.constantFrom(null, 2 ** 40, 7),
  }),
  { selector: (member) => `${member.unit}/${member.sequence}`, maxLength: 40, size: 'max' },
);

it('returns the value and the link of each sequence, in whatever order they were added', async () => {
  await fc.assert(
    fc.property(members, fc.boolean(), sequence, sequence, (all, isSorted, first, count) => {
      if (isSorted) all.sort((a, b) => a.sequence - b.sequence);
      const linkOf = (one: (typeof all)[number]) =>
        one.shift === null ? 0 : one.sequence + one.shift;
      const added = new SequenceRuns();
      for (const one of all) added.add(one.unit, one.sequence, 1, one.value, linkOf(one));
      const runs = SequenceRuns.unpack(added.pack());
      const told: unknown[] = [];
      runs.split(1, first, count, (run, from, length) => {
        for (let at = from; at < from + length; at += 1) {
          told.push([
            at,
            runs.has(1, at),
            run && [run.value, run.link && run.link + at - run.first],
          ]);
        }
      });
      const wanted = Array.from({ length: count }, (_, i) => {
        const one = all.find((member) => member.unit === 1 && member.sequence === first + i);
        return [first + i, one !== undefined, one ? [one.value, linkOf(one)] : null];
      });
      expect(told).toEqual(wanted);
    }),
  );
});

it('keeps consecutive sequences in one run', () => {
  const runs = new SequenceRuns();
  for (let at = 1; at <= 1_000; at += 1) runs.add(2, at, 1, 3, at + 50);
  expect(runs.all()).toEqual([{ unit: 2, first: 1, count: 1_000, value: 3, link: 51 }]);
});
