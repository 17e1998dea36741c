import { expect, it } from 'vitest';
import { TwoUnits } from '../testing/two-units.ts';
import { brokenChannels } from './broken-channels.ts';

it('decides for each pair of states of 2 units whether a cluster could have had it', () => {
  const steps: ((units: TwoUnits) => TwoUnits)[] = [
    (units) => units.book(1n),
    (units) => units.complete(),
    (units) => units.book(2n).decide(),
  ];
  const states = [0, 1, 2, 3].map(
    (count) => steps.slice(0, count).reduce((units, step) => step(units), new TwoUnits()).machines,
  );
  const faults = states.map(([home]) =>
    states.map(([, far, third]) => brokenChannels([home!, far!, third!])[0]?.fault ?? null),
  );
  expect(faults).toEqual([
    [null, null, 'decided, not opened', 'forgotten, not completed'],
    [null, null, null, 'forgotten, not completed'],
    ['completed, not decided', 'completed, not decided', null, 'decided, not opened'],
    ['completed, not decided', 'completed, not decided', null, null],
  ]);
});
