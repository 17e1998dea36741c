import { expect, it } from 'vitest';
import { CrossingKind, OPEN_ROW_WORDS, OpenFlag, OpenRowWord } from '../layout.ts';
import { type TransferFields, transferOf } from '../model/fields.ts';
import { packTransfers } from '../testing/records.ts';
import { concat } from '../words.ts';
import { crossingsUnderWay } from './crossings-under-way.ts';

const NO_ROWS = new Uint32Array(0);

function member(fields: Partial<TransferFields>, flags = 0): Uint32Array {
  const row = new Uint32Array(OPEN_ROW_WORDS);
  row[OpenRowWord.kindAndFlags] = (flags << 16) | CrossingKind.chain;
  row.set(packTransfers([transferOf(fields)]), OpenRowWord.record);
  return row;
}

/** Takes the open rows of each unit. An account's id is the number of its unit. */
function underWay(...units: Uint32Array[][]) {
  const seal = { epoch: 1, timestamp: 1n, totals: NO_ROWS, decisions: NO_ROWS };
  const seals = units.map((rows) => ({ ...seal, opened: concat(rows) }));
  return [...crossingsUnderWay(seals, (words, at) => words[at]!)];
}

it('counts a linked transfer once, in the ledger known to a unit of its accounts', () => {
  const first = { id: 1n, debit: 1n, credit: 2n, ledger: 978 };
  const post = { id: 2n, debit: 2n, credit: 3n, ledger: 0 };
  const local = { id: 3n, debit: 1n, credit: 1n, ledger: 978 };
  const [one, two] = [post, { ...post, ledger: 392 }].map((second) =>
    [first, second, local].map((fields) => member(fields)),
  );
  expect(underWay(one!, two!, [])).toEqual([
    { ledger: 978, fromUnit: 1, toUnit: 2 },
    { ledger: 392, fromUnit: 2, toUnit: 3 },
  ]);
});

it('leaves out an attempt that only confirms a refusal', () => {
  expect(underWay([member({ debit: 1n, credit: 2n, ledger: 5 }, OpenFlag.confirming)], [])).toEqual(
    [],
  );
});
