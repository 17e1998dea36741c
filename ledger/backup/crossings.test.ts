import { expect, it } from 'vitest';
import {
  CrossingKind,
  DECISION_ROW_WORDS,
  DecisionRowWord,
  OPEN_ROW_WORDS,
  OpenRowWord,
} from '../layout.ts';
import { joinRows } from '../state/seals.ts';
import { crossingsForBooks } from './crossings.ts';

const NONE = new Uint32Array(0);

function open(farUnit: number, sequence: number, kind: number): Uint32Array {
  const row = new Uint32Array(OPEN_ROW_WORDS);
  row[OpenRowWord.farUnit] = farUnit;
  row[OpenRowWord.sequence] = sequence;
  row[OpenRowWord.kindAndFlags] = kind;
  return row;
}

function decision(homeUnit: number, sequence: number, kind = 0): Uint32Array {
  const row = new Uint32Array(DECISION_ROW_WORDS);
  row[DecisionRowWord.homeUnit] = homeUnit;
  row[DecisionRowWord.sequence] = sequence;
  row[DecisionRowWord.kind] = kind;
  return row;
}

it('keeps the decisions that their home unit will ask for again, each with its kind', () => {
  const opened = joinRows([open(2, 8, CrossingKind.account), open(3, 7, CrossingKind.transfer)]);
  const decisions = joinRows([decision(1, 7), decision(1, 8), decision(3, 8)]);
  const [home, far] = crossingsForBooks([
    { channels: NONE, opened, decisions: NONE },
    { channels: NONE, opened: NONE, decisions },
    { channels: NONE, opened: NONE, decisions: NONE },
  ]);
  expect(home!.opened).toEqual(opened);
  expect(far!.decisions).toEqual(decision(1, 8, CrossingKind.account));
});
