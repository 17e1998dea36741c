import { expect, it } from 'vitest';
import { accountsDue, type SealPace } from './seal-pace.ts';

const state: SealPace = {
  accounts: 100_000,
  waitedMs: 0,
  elapsedMs: 2_000,
  quietMs: 2_000,
  behind: 1_000,
  lagMax: 1_000_000,
  isCrowded: true,
};

it.each<[string, Partial<SealPace>, number]>([
  ['evenly over ten seconds', {}, 20_000],
  ['no later', { elapsedMs: 10_000 }, 100_000],
  ['sooner if it is small', { accounts: 5_000 }, 4_000],
  ['sooner as transfers wait', { behind: 8_192 }, 50_000],
  ['before the leader would pause', { lagMax: 2_000 }, 100_000],
  ['at once if it is tiny', { accounts: 4_095, elapsedMs: 0 }, 4_095],
  ['at once if nobody books', { behind: 0, elapsedMs: 0 }, 100_000],
  ['at once when the customers have gone', { quietMs: 2_500 }, 100_000],
  ['in what time an earlier seal has left it', { waitedMs: 6_000 }, 50_000],
  ['at once if that is none', { waitedMs: 10_000, elapsedMs: 0 }, 100_000],
  ['at once where cores are free', { isCrowded: false }, 100_000],
])('has a seal hashed %s', (_, change, due) => {
  expect(accountsDue({ ...state, ...change })).toBe(due);
});
