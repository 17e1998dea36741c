import { readdirSync, readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { AccountStatus, TransferStatus } from '../status.ts';
import { parseTable } from '../testing/table.ts';
import { runCase } from '../testing/table-run.ts';

const FOLDER = new URL('../testdata/', import.meta.url);
const tables = readdirSync(FOLDER)
  .filter((name) => name.endsWith('.txt'))
  .sort()
  .map((name) => ({ name, cases: parseTable(readFileSync(new URL(name, FOLDER), 'utf8')) }));

for (const { name, cases } of tables) {
  describe(name, () => {
    it.each(cases.map((one) => [one.name, one] as const))('%s', (_name, one) => {
      runCase(one);
    });
  });
}

it('the tables expect every public status', () => {
  const lines = tables.flatMap(({ cases }) => cases.flatMap((one) => one.lines));
  const expected = new Set(lines.map((line) => line.expected));
  // This status takes more than one unit: chain-over-units.test.ts has it.
  expected.add('crossing_chain_unsupported');
  // A unit's leader brings this one about: sim/scenarios/memory-full.test.ts has it.
  expected.add('memory_full');
  // The tables have no notes: state/notes.test.ts expects this one.
  expected.add('exists_with_different_note');
  // The tables have no horizons: sim/scenarios/horizons.test.ts expects these.
  expected.add('id_too_old').add('exists_archived').add('pending_transfer_archived');
  const all = [...Object.keys(AccountStatus), ...Object.keys(TransferStatus)];
  expect(all.filter((status) => !expected.has(status))).toEqual([]);
});
