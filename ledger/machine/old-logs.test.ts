import { expect, it } from 'vitest';
import { CrossingKind, RowKind } from '../layout.ts';
import { rowKindOf } from '../row-kind.ts';
import { OLD_RULES, replayOldLog } from '../testing/old-logs.ts';
import { UNITS } from '../testing/slots.ts';
import { UnitUnderTest } from '../testing/unit-under-test.ts';

it.each(OLD_RULES)(
  'logs of rule version %i replay to their original results, digests and audit records',
  (rules) => {
    const units = UNITS.map((unit) => new UnitUnderTest(unit, 3));
    replayOldLog(rules, units);
    const legs = units.flatMap(({ books }) => books.transfers().map((row) => rowKindOf(row)));
    expect(new Set(legs)).toEqual(new Set(Object.values(RowKind)));
    const open = units.flatMap((unit) => unit.openCrossings().map(({ kind }) => kind));
    expect(new Set(open)).toEqual(new Set(Object.values(CrossingKind)));
  },
);
