import type { Command } from 'commander';
import {
  type Bill,
  estimate,
  type Footprint,
  footprintOf,
  type Loan,
  type Measured,
  measure,
  type Prices,
} from '../../bank/index.ts';
import type { Topology } from '../../client/index.ts';
import { topologiesOf } from '../../tools/health/topology-result.ts';
import { FailedError, MisuseError } from '../../tools/terminal/exit.ts';
import { withProgress } from '../../tools/terminal/progress.ts';
import { printOut, table } from '../../tools/terminal/show.ts';
import { timeText } from '../../tools/terminal/time.ts';
import { failureTexts, queryAll } from '../cluster/query-servers.ts';
import { type LoanFlags, loanFields, loanName } from './borrower-arg.ts';
import { plural } from './institutions.ts';

export interface CostFlags extends LoanFlags {
  readonly coreHour: string;
  readonly gbMonth: string;
  readonly years: string;
}

export function withPrices(command: Command): Command {
  return command
    .requiredOption('--core-hour <price>', 'the price of one core for an hour, in any currency')
    .requiredOption('--gb-month <price>', 'the price of one GB of disk for a month')
    .requiredOption('--years <n>', 'for how long accounts and transfers are kept');
}

export function pricesOf({ coreHour, gbMonth, years }: CostFlags): Prices {
  return {
    coreHour: parseDecimal('--core-hour', coreHour, '0.04'),
    gbMonth: parseDecimal('--gb-month', gbMonth, '0.08'),
    years: parseDecimal('--years', years, '10'),
  };
}

function parseDecimal(flag: string, text: string, example: string): number {
  if (/^\d{1,12}(\.\d{1,12})?$/.test(text)) return Number(text);
  throw new MisuseError(`${flag} takes a number from 0 on, such as ${example}, got '${text}'`);
}

export async function showCost(loan: Loan, prices: Prices, flags: CostFlags): Promise<void> {
  const { measured, footprint } = await withProgress(async (progress) => {
    progress.step('measuring the servers');
    const measured = await measure(loan, () => queryEach(flags));
    progress.step("counting the loan's transfers");
    return { measured, footprint: await footprintOf(loan) };
  });
  const { used, share } = estimate(footprint, measured, prices);
  const names = loanFields(loan);
  const text = [
    `${loanName(loan)} of ${names.institution}, in the currency of your prices`,
    billsText(used, share, footprint, prices),
    ...methodLines(footprint, measured),
  ].join('\n');
  printOut(flags, { ...names, ...footprint, measured, prices, used, share, ok: true }, text);
}

/**
 * Fetches every server's topology response, from which the cost of a loan is measured. Throws
 * `server_silent` if a server doesn't respond, because the sum over all servers would be too low.
 */
async function queryEach(flags: CostFlags): Promise<Topology[]> {
  const results = await queryAll(flags);
  // Two addresses may lead to one server.
  const views = new Map(topologiesOf(results).map((view) => [view.serverId, view]));
  const members = [...views.values()].flatMap(({ servers }) => servers);
  if (views.size > 0 && members.every(({ id }) => views.has(id))) return [...views.values()];
  throw new FailedError(
    `the cost is measured on every server, and ${failureTexts(results)[0] ?? 'one is missing'}; ask again once all answer`,
    { code: 'server_silent' },
  );
}

function billsText(used: Bill, share: Bill, loan: Footprint, { years }: Prices): string {
  const row = (name: string, bill: Bill, time: string) => [
    `  ${name}`,
    rounded(bill.cost),
    `${rounded(bill.cpuCost)} for ${rounded(bill.cpuSeconds)} s`,
    `${rounded(bill.diskCost)} for ${bytesText(bill.bytes)} over ${time}`,
  ];
  return table([
    ['', 'cost', 'CPU', 'disk'],
    row('what it used', used, plural(years, 'year')),
    row('its share of the cluster', share, plural(loan.closedDays + 1, 'day')),
  ]);
}

function methodLines(loan: Footprint, measured: Measured): string[] {
  return [
    `used: ${loan.accounts} accounts, ${plural(loan.transfers, 'transfer')}, ${plural(loan.closedDays, 'daily reading')}, and 1/${loan.institutionLoans} of the institution's ${loan.commonTransfers} totals and control records`,
    ...(loan.horizon === undefined
      ? []
      : [
          `  the current account's own transfers up to ${timeText(loan.horizon)} are archived, and not counted`,
        ]),
    `  an account or transfer takes ${rounded(measured.cpuSecondsPerRow * 1e3)} ms of CPU and ${bytesText(measured.bytesPerRow)} on all replicas, a reading ${rounded(measured.cpuSecondsPerReading * 1e3)} ms`,
    '  these include idle time, other work and write-ahead files, so they are high on a small or quiet cluster',
    `share: 1/${loan.clusterLoans} of ${plural(measured.cores, 'core')} and ${bytesText(measured.diskBytes)} of disk, used or not`,
  ];
}

function rounded(value: number): string {
  return value.toLocaleString('en-US', { maximumSignificantDigits: 3 });
}

function bytesText(bytes: number): string {
  const units = ['bytes', 'kB', 'MB', 'GB', 'TB'];
  const power = Math.max(
    0,
    units.findLastIndex((_, i) => bytes >= 1_000 ** i),
  );
  return `${rounded(bytes / 1_000 ** power)} ${units[power]}`;
}
