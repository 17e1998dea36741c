import { expect, it } from 'vitest';
import { WARM_UP_TRANSFERS, warmUp } from './warm-up.ts';

it('books all its transfers without a file or a socket', async () => {
  expect(await warmUp(() => true)).toBe(WARM_UP_TRANSFERS);
});

it('ends as soon as it is no longer wanted', async () => {
  let asked = 0;
  const booked = await warmUp(() => ++asked <= 200);
  expect(booked).toBeGreaterThan(0);
  expect(booked).toBeLessThan(200);
  expect(asked).toBe(201);
});
