import { expect, it } from 'vitest';
import { RuleVersion } from '../../../ledger/layout.ts';
import type { Machine } from '../../../ledger/machine/machine.ts';
import { JOURNAL_BYTES_MAX } from '../limits.ts';
import { CrossingJournal } from './crossing-journal.ts';

/** The entry has no sub-batches, and the timestamp 1. */
const ENTRY = Uint32Array.of(RuleVersion.common, 0, 1, 0);

/** Each entry adds one account to the machine. */
function journalled() {
  const state = { index: 0, accountCount: 0, progress: { lastSequences: () => new Map() } };
  const machine = state as unknown as Machine;
  const journal = new CrossingJournal();
  const apply = (entries: number) => {
    for (let i = 0; i < entries; i += 1) {
      journal.applying(machine, state.index + 1, ENTRY);
      state.index += 1;
      state.accountCount += 1;
      journal.applied(machine);
    }
  };
  const covered = () => [0, 1, 2, 3, 4, 5, 6].filter((index) => journal.covers(machine, index));
  return { machine, journal, apply, covered };
}

it('keeps what follows each mark until its time is over, and nothing without one', () => {
  const { machine, journal, apply, covered } = journalled();
  apply(1);
  expect(covered()).toEqual([]);
  journal.mark(machine, 100);
  apply(2);
  journal.mark(machine, 200);
  apply(2);
  journal.tick(100);
  expect(covered()).toEqual([1, 2, 3, 4, 5]);
  expect(covered().map((index) => journal.positionAt(machine, index).accountCount)).toEqual(
    covered(),
  );
  journal.tick(101);
  expect(covered()).toEqual([3, 4, 5]);
  journal.tick(201);
  expect(covered()).toEqual([]);
});

it('knows nothing of a machine that was loaded from a snapshot', () => {
  const { machine, journal, apply } = journalled();
  journal.mark(machine, 100);
  apply(2);
  const loaded = { index: 5 } as Machine;
  journal.mark(loaded, 100);
  expect([1, 5].map((index) => journal.covers(loaded, index))).toEqual([false, true]);
});

it('drops its oldest records when it is full', () => {
  const { machine, journal, apply, covered } = journalled();
  journal.mark(machine, 100);
  apply(JOURNAL_BYTES_MAX / 1_024 + 3);
  expect(covered()).toEqual([3, 4, 5, 6]);
});
