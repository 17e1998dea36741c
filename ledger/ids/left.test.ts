import { expect, it } from 'vitest';
import { LeftIds } from './left.ts';

function afterAsking(doubts: readonly boolean[]): LeftIds {
  const left = new LeftIds(7, { bytesMax: 1_024, windowIds: 64 });
  for (const isInDoubt of doubts) left.note(isInDoubt);
  return left;
}

it('makes its filter as soon as more than a sixteenth of a window is in doubt', () => {
  expect(afterAsking(Array(4).fill(true)).isFilling).toBe(false);
  expect(afterAsking(Array(5).fill(true)).isFilling).toBe(true);
});

it('makes none while each window has fewer doubts', () => {
  const doubts = Array.from({ length: 640 }, (_, i) => i % 16 === 0);
  expect(afterAsking(doubts).isFilling).toBe(false);
});
