import { expect, it } from 'vitest';
import { programOf } from '../command-line.ts';
import { register } from './deposit-plan.ts';

const DEPOSIT = 'deposit plan --amount 1,000.00 --rate 5% --start 2026-01-01 --until 2027-01-01';

it.each([
  ['--tax', 'a percentage'],
  ['--surcharge', 'a percentage'],
  ['--rate', 'a yearly rate'],
])('says that an empty %s is not %s', async (flag, expected) => {
  const args = [...DEPOSIT.split(' '), flag, ''];
  await expect(programOf([register]).parseAsync(args, { from: 'user' })).rejects.toThrow(
    `${flag}: "" is not ${expected}; write it as 8.25%`,
  );
});
