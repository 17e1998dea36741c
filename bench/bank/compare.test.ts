import { expect, it } from 'vitest';
import { miscollected } from './compare.ts';

it('counts collections that are too high, too low, surplus or missing', () => {
  const lines = (...amounts: number[]) =>
    amounts.flatMap((amount, loan) => (amount ? `collection,7,${loan},2024-01-01,${amount}` : []));
  const booked = [...lines(5, 10, 5, 4, 0, 0), 'current,7,9'];
  expect(miscollected(booked, lines(5, 5, 0, 5, 5, 5))).toEqual({ twice: 2, leftOut: 3 });
});
