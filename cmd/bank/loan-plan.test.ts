import { afterEach, describe, expect, it, vi } from 'vitest';
import { NOT_HERE, publishedLoans } from '../../bank/schedule/testing/published.ts';
import { formatAmount } from '../../client/index.ts';
import { programOf } from '../command-line.ts';
import { errorJson } from '../exit-with.ts';
import { register } from './loan-plan.ts';

const LOAN =
  '--principal 1,200.00 --rate 12% --start 2026-01-31 --count 3 --every 1m --day-count MONTH/12';

afterEach(() => vi.restoreAllMocks());

async function plan(flags: string): Promise<string> {
  const lines: string[] = [];
  vi.spyOn(console, 'log').mockImplementation((line: string) => void lines.push(line));
  await programOf([register]).parseAsync(['loan', 'plan', ...flags.split(' ')], { from: 'user' });
  return lines.join('\n');
}

async function rowsOf(flags: string): Promise<[string, number, number][]> {
  const { schedule } = JSON.parse(await plan(`${flags} --json`)) as {
    schedule: Record<'due' | 'principal' | 'interest', string>[];
  };
  return schedule.map(({ due, principal, interest }) => [due, Number(principal), Number(interest)]);
}

it('prints a table with the total cost and the effective rate', async () => {
  expect(await plan(`${LOAN} --equal-principal`)).toBe(
    `   due         instalment  principal  interest  principal left
1  2026-02-28      412.00     400.00     12.00          800.00
2  2026-03-31      408.00     400.00      8.00          400.00
3  2026-04-30      404.00     400.00      4.00            0.00
   total         1,224.00   1,200.00     24.00

total cost 24.00, effective yearly rate 12.6825%`,
  );
});

it('prints minor units as strings, at any scale', async () => {
  const json = await plan(`${LOAN} --principal 1050 --scale 0 --count 1 --json`);
  expect(json).toContain('"schedule":[{"due":"2026-02-28","principal":"1050","interest":"10"}]');
  const nearest = await rowsOf(`${LOAN} --principal 1050 --scale 0 --count 1 --rounding nearest`);
  expect(nearest).toEqual([['2026-02-28', 1050, 11]]);
  expect((await rowsOf(`${LOAN} --balloon 600`)).at(-1)).toEqual(['2026-04-30', 802_00, 8_02]);
});

it.each([
  '--count 0',
  '--count 601',
  '--every 1x',
  '--every 0m',
  '--every 14d',
  '--principal 0',
  '--principal 10k',
  '--principal 1.001',
  '--rate 12',
  '--rate -1%',
  '--start 2026-02-30',
  '--day-count 30/365',
  '--balloon 1,200.01',
  '--interest-only 3',
  '--sized-over 3',
  '--rounding up',
  '--scale 19',
])('refuses %s by the name of the option', async (wrong) => {
  const refusal = await plan(`${LOAN} ${wrong}`).catch(errorJson);
  const flag = wrong.split(' ')[0];
  expect(refusal).toMatch(new RegExp(`"code":"(bad_input|wrong_usage)","message":"${flag}[: ]`));
});

describe('the published loans', () => {
  it('have their plans', async ({ skip }) => {
    const planned = publishedLoans().filter(
      ({ terms, steps: [first] }) =>
        first?.expect !== undefined && first.on === terms.start && !first.pay && !first.rate,
    );
    skip(planned.length === 0, NOT_HERE);
    for (const { name, terms, steps } of planned) {
      const { everyMonths, everyDays, interestOnly = 0, sizedOver } = terms;
      const rows = await rowsOf(
        [
          `--principal ${formatAmount(BigInt(terms.principal), 2)} --rate ${terms.rate}`,
          `--start ${terms.start} --count ${terms.count} --day-count ${terms.dayCount}`,
          `--every ${everyMonths ? `${everyMonths}m` : `${everyDays}d`} --interest-only ${interestOnly}`,
          ...(sizedOver ? [`--sized-over ${sizedOver}`] : []),
        ].join(' '),
      );
      const { payments: _, payOff: __, ...expected } = steps[0]!.expect as Record<string, unknown>;
      const figures = {
        schedule: rows.map((row) => [...row, 0]),
        firstRows: rows.slice(0, 12),
        lastInstalment: rows.at(-1)![1] + rows.at(-1)![2],
        allInterest: rows.reduce((sum, row) => sum + row[2], 0),
      };
      expect(figures, name).toMatchObject(expected);
    }
  });
});
