import { expect, it } from 'vitest';
import {
  CHANNEL_ROW_WORDS,
  ChannelRowWord,
  CrossingKind,
  DECISION_ROW_WORDS,
  DecisionRowWord,
  OPEN_ROW_WORDS,
  OpenRowWord,
} from '../layout.ts';
import { concat } from '../words.ts';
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

function channel(otherUnit: number, lastSequence: number, forgottenThrough: number): Uint32Array {
  const row = new Uint32Array(CHANNEL_ROW_WORDS);
  row[ChannelRowWord.otherUnit] = otherUnit;
  row[ChannelRowWord.lastSequence] = lastSequence;
  row[ChannelRowWord.forgottenThrough] = forgottenThrough;
  return row;
}

it('forgets the decisions before the first open crossing, and leaves no gap after it', () => {
  const opened = concat([open(2, 8, CrossingKind.account), open(3, 7, CrossingKind.transfer)]);
  const decisions = concat([decision(1, 7), decision(1, 8), decision(1, 9), decision(3, 8)]);
  const [home, far, third] = crossingsForBooks([
    { channels: concat([channel(2, 9, 0), channel(3, 7, 0)]), opened, decisions: NONE },
    { channels: concat([channel(1, 0, 6), channel(3, 0, 7)]), opened: NONE, decisions },
    { channels: concat([channel(1, 0, 5), channel(2, 8, 0)]), opened: NONE, decisions: NONE },
  ]);
  expect(home!.opened).toEqual(opened);
  expect(far!.channels).toEqual(concat([channel(1, 0, 7), channel(3, 0, 8)]));
  expect(far!.decisions).toEqual(
    concat([decision(1, 8, CrossingKind.account), decision(1, 9, CrossingKind.chain)]),
  );
  expect(third!.channels).toEqual(concat([channel(1, 0, 6), channel(2, 8, 0)]));
});
