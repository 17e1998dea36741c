import { expect, it } from 'vitest';
import { openLoop } from './open-loop.ts';

it('sends the first request at the start, not after an interval', async () => {
  const sent: number[] = [];
  const oncePerHour = 1 / 3_600;
  await openLoop(oncePerHour, { count: 1 }, (number) => sent.push(number));
  expect(sent).toEqual([0]);
});
