import { expect, it, vi } from 'vitest';
import { NEWER_ROWS_MAX } from '../../server/core/limits.ts';
import { RequestKind } from '../../server/core/peers/messages.ts';
import {
  ConsistentReads,
  ConsistentStep,
  headerOf,
  StepOutcome,
  StepWord,
} from '../../server/core/reads/consistent-reads.ts';
import { describeReads } from '../../server/core/reads/reads.conformance.ts';
import { DrivenUnit } from '../../server/core/reads/testing/driven-unit.ts';
import { concat } from '../../server/core/words.ts';
import { SimulatedBooks } from '../books/books.ts';

describeReads(
  'simulated books',
  () => ({
    open: (unit) => new SimulatedBooks(unit, (_bytes, complete) => complete()),
    async restart() {},
    async dispose() {},
  }),
  { count: 25, steps: 90 },
);

it('a consistent read from far back begins again, and does not read all rows since', async () => {
  const unit = new DrivenUnit(new SimulatedBooks(1, (_bytes, complete) => complete()));
  const id = unit.accounts[0]!;
  unit.take({ kind: 'plain', debit: 0, credit: 0, amount: 1, pick: 1 });
  const [row] = unit.machine.dirtyAccountTransfers(id);
  await new Promise<void>((resolve) => unit.writeBatch(resolve));
  const head = headerOf(ConsistentStep.read, 0, { lastRowTimestamp: 0n, accountCount: 1 });
  head[StepWord.kind] = RequestKind.lookupAccounts;
  const outcome = () => new ConsistentReads().answer(unit, concat([head, id]), 0)[StepWord.what];
  expect(outcome()).toBe(StepOutcome.done);
  const read = vi
    .spyOn(unit.books, 'accountTransfers')
    .mockImplementation(({ limit }) => Array(Math.min(limit, 2 * NEWER_ROWS_MAX)).fill(row));
  expect(outcome()).toBe(StepOutcome.again);
  expect(read.mock.calls.map(([{ limit }]) => limit)).toEqual([NEWER_ROWS_MAX + 1]);
});
