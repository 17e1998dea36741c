import { expect, it } from 'vitest';
import { EntryKind } from '../../../consensus/types.ts';
import { BANK, TwoUnits } from '../../../ledger/testing/two-units.ts';
import { RegistryState } from '../registry/state.ts';
import { findCut } from './cut.ts';
import type { Survivor } from './survivor.ts';

/** The server's books have the accounts, and its logs all that `logged` has applied since. */
function survivorOf(logged: TwoUnits, uncommittedInFirst = 0): Survivor {
  const units = new TwoUnits().all.map((books) => {
    const { unit, plain: machine } = books;
    const { log } = logged.of(unit);
    return {
      ...{ unit, machine, memberships: [], log: { lastIndex: () => log.length } },
      commit: log.length - (unit === 1 ? uncommittedInFirst : 0),
      get next() {
        return machine.index < log.length ? { kind: EntryKind.command } : null;
      },
      wordsOf: () => log[machine.index],
      applyNext: () => books.applyEntry(log[machine.index]!),
    };
  });
  const rest = { self: 3, registry: new RegistryState(), topology: { servers: [] } };
  return { ...rest, registryMemberships: [], units } as unknown as Survivor;
}

/** Units 2 and 3 have gone on until second 9, so that unit 1 decides `resendFrom`. */
function othersLater(units: TwoUnits): TwoUnits {
  return units.book(9n, {}, 2).book(9n, {}, 3);
}

it('has clients resend from the oldest crossing that is still open', () => {
  const logged = othersLater(new TwoUnits().book(1n).book(2n, { credit: BANK }));
  const { resendFrom, units } = findCut(survivorOf(logged));
  expect(units[0]).toMatchObject({ openCrossings: 1, timestamp: logged.timeOf(2n) });
  expect(resendFrom).toBe(logged.timeOf(1n));
});

it('keeps entries that are not known to be committed, and has clients resend from before them', () => {
  const logged = othersLater(new TwoUnits().book(1n, { credit: BANK }).book(5n, { credit: BANK }));
  const { resendFrom, units } = findCut(survivorOf(logged, 1));
  expect(units[0]).toMatchObject({ entriesCutOff: 0, timestamp: logged.timeOf(5n) });
  expect(units[0]!.committedThrough).toBe(logged.timeOf(1n));
  expect(resendFrom).toBe(logged.timeOf(1n) + 1n);
});
