// Parses and formats fields of a loan's agreement, so that the commands and the `Bank` service use
// the same words.

import { BankError } from '../basics/error.ts';
import { DAY_COUNTS, type DayCount, dayCountName } from '../interest/day-count.ts';
import type { DueTiming } from '../interest/periods.ts';
import { ROUNDINGS, type Rounding } from '../interest/terms.ts';

type Every = Pick<DueTiming, 'every' | 'step'>;

/**
 * Words for payment frequencies, each with its short form. "Bimonthly" is left out because it is
 * ambiguous.
 */
const FREQUENCIES: readonly (readonly [RegExp, string])[] = [
  [/^(daily|täglich)$/, '1d'],
  [/^(w|week(ly)?|wöchentlich|按周)$/, '1w'],
  [/^(fortnight(ly)?|bi-? ?weekly)$/, '2w'],
  [/^(m|month(ly)?|monatlich|按月)$/, '1m'],
  [/^(q|quarter(ly)?|vierteljährlich|按季)$/, '3m'],
  [/^((half|semi)[-_ ]?(year|annual)(ly)?|halbjährlich)$/, '6m'],
  [/^(y|1 ?y(ear)?|(year|annual)(ly)?|jährlich|按年)$/, '12m'],
];

/**
 * Parses a payment frequency such as `1m`, `14d` or `quarterly`. `assertAgreement` checks its range
 * later.
 */
export function parseEvery(field: string, text: string): Every {
  const given = text.normalize('NFKC').trim().toLowerCase();
  const plain = FREQUENCIES.find(([words]) => words.test(given))?.[1] ?? given;
  const [, count, unit] = /^(\d{1,9}) ?(m|mo|months?|w|weeks?|d|days?)$/.exec(plain) ?? [];
  if (unit?.[0] === 'w') return { every: 7 * Number(count), step: 'days' };
  if (unit !== undefined)
    return { every: Number(count), step: unit[0] === 'm' ? 'months' : 'days' };
  throw new BankError(
    'bad_input',
    `${field}: ${JSON.stringify(text)} is not a number of months, weeks or days; write it as 1mo, 2w or 14d`,
  );
}

export function formatEvery({ every, step }: Every): string {
  return `${every}${step[0]}`;
}

export function parseDayCount(field: string, text: string): DayCount {
  return oneOf(field, dayCountName(text), DAY_COUNTS);
}

export function parseRounding(field: string, text: string): Rounding {
  return oneOf(field, text, ROUNDINGS);
}

function oneOf<Word extends string>(field: string, text: string, words: readonly Word[]): Word {
  const word = words.find((one) => one === text);
  if (word !== undefined) return word;
  throw new BankError('bad_input', `${field}: must be one of ${words.join(', ')}`);
}
