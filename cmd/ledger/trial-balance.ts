import { isDeepStrictEqual } from 'node:util';
import type { Command } from 'commander';
import type { Chart } from '../../bank/index.ts';
import {
  type ClearingPair,
  ClientError,
  type CodeBalance,
  type EvenkeelClient,
  type Ledger,
  ownBalanceOf,
  type TrialBalance,
} from '../../client/index.ts';
import { BorrowerCode, OverdraftCode } from '../../proto/bank/codes.ts';
import { chartsOf } from '../../tools/statements/charts.ts';
import { FailedError, MisuseError } from '../../tools/terminal/exit.ts';
import { parseLedger, parseWhole } from '../../tools/terminal/parse.ts';
import {
  amountText,
  balanceText as ownBalanceText,
  table,
  toJson,
} from '../../tools/terminal/show.ts';
import { type ConnectionFlags, withClient, withConnection } from '../cluster/connect.ts';

const EPOCH_MAX = 2 ** 32 - 1;

interface Flags extends ConnectionFlags {
  readonly ledger?: string;
  readonly at?: string;
}

export function register(program: Command): void {
  withConnection(
    program
      .command('trial-balance')
      .option('--ledger <ledger>', 'number or currency (default: all ledgers)')
      .option('--at <epoch>', 'repeat the trial balance of an earlier epoch (default: now)'),
  ).action((flags: Flags) => withClient(flags, (client) => print(client, flags)));
}

/**
 * Prints the trial balance. Throws if any ledger does not balance, even one that `--ledger`
 * excludes.
 */
async function print(client: EvenkeelClient, flags: Flags): Promise<void> {
  const epoch = flags.at === undefined ? undefined : parseWhole('--at', flags.at, EPOCH_MAX, 1);
  const ledgers = await client.ledgers();
  const only = flags.ledger === undefined ? null : parseLedger(ledgers, flags.ledger);
  const whole = await client
    .trialBalance(epoch, only === null ? {} : { ledger: only.number })
    .catch(explainEpoch);
  const wanted = whole.ledgers.filter(({ ledger }) => only === null || ledger === only.number);
  const balance = { ...whole, ledgers: wanted, ok: whole.wrong.length === 0 };
  const charts = await chartsOf(client, ledgers, wanted);
  const charted = wanted.map((one) => {
    const chart = charts.get(one.ledger);
    return { ...one, chart: chart && one.codes.flatMap(({ code }) => chart.get(code) ?? []) };
  });
  console.log(
    flags.json
      ? toJson({ ...balance, ledgers: charted })
      : balanceText(balance, ledgers, only, charts),
  );
  if (!balance.ok) {
    const text = ['the books do not balance:', ...whole.wrong].join('\n  ');
    throw new FailedError(text, { code: 'books_unbalanced' });
  }
}

/**
 * Rethrows the error of a trial balance request. If the snapshot number (epoch) given by `--at`
 * does not exist or is no longer kept, it becomes a `MisuseError`.
 */
function explainEpoch(error: unknown): never {
  const isMisuse =
    error instanceof ClientError &&
    (error.code === 'invalid_argument' || error.code === 'not_found');
  throw isMisuse ? new MisuseError(`--at: ${error.message}`, { cause: error }) : error;
}

/**
 * Formats a trial balance. An in-flight transfer between units may be booked on only one side so
 * far. So it first shows each ledger's "settled" sums, which count such a transfer on both sides or
 * neither, and then the sums as actually booked, if they differ. `only` is the requested ledger, or
 * null for all.
 */
export function balanceText(
  balance: Pick<TrialBalance, 'epoch' | 'ledgers'>,
  ledgers: readonly Ledger[],
  only: Ledger | null = null,
  charts: ReadonlyMap<number, Chart> = new Map(),
): string {
  const [first, later]: [string[], string[]] = [[], []];
  for (const { ledger, settled, codes, pairs } of balance.ledgers) {
    const amount: FormatAmount = (minor) => amountText({ ledgers }, ledger, minor);
    const currency = ledgers.find(({ number }) => number === ledger)?.currency ?? 'unknown';
    const name = `ledger ${ledger} (${currency})`;
    first.push(
      settled === undefined
        ? `${name}: the server that answered is too old to give settled sums`
        : `${name}, settled\n${codesText(settled, amount, charts.get(ledger))}\n${verdictOf(settled)}`,
    );
    if (settled !== undefined && charts.has(ledger)) first.push(...limitsText(settled, amount));
    if (!isDeepStrictEqual(settled, codes)) {
      later.push(
        `${name}, as the units have booked it\n${codesText(codes, amount, charts.get(ledger))}`,
      );
    }
    if (pairs.length > 0) later.push(pairsText(pairs, amount));
  }
  if (first.length === 0) {
    const where = only === null ? '' : ` in ledger ${only.number} (${only.currency})`;
    first.push(`there is no account${where}`);
  }
  return [`trial balance of epoch ${balance.epoch}`, ...first, ...later].join('\n\n');
}

/** Says how much of the current accounts' credits are overdraft limits, if any are. */
function limitsText(codes: readonly CodeBalance[], amount: FormatAmount): string[] {
  const [current, lender] = [BorrowerCode.current, OverdraftCode.overdraftLimit].map((code) =>
    codes.find((one) => one.code === code),
  );
  if (!current || !lender || lender.debitsPosted === lender.creditsPosted) return [];
  const own = ownBalanceText(ownBalanceOf(current, lender), amount);
  return [
    `the credits of code ${current.code} include the limits that code ${lender.code} lends\nthe customers' own balance is ${own}`,
  ];
}

type FormatAmount = (minor: bigint) => string;

const COLUMNS = ['debitsPosted', 'creditsPosted', 'debitsPending', 'creditsPending'] as const;

function totalOf(codes: readonly CodeBalance[], column: (typeof COLUMNS)[number]): bigint {
  return codes.reduce((sum, sums) => sum + sums[column], 0n);
}

/**
 * Returns the line that says whether debits equal credits. It is only for display: the command's
 * exit code depends on the imbalances that the server reports.
 */
function verdictOf(codes: readonly CodeBalance[]): string {
  const isEven =
    totalOf(codes, 'debitsPosted') === totalOf(codes, 'creditsPosted') &&
    totalOf(codes, 'debitsPending') === totalOf(codes, 'creditsPending');
  return isEven ? 'debits equal credits' : 'DEBITS DO NOT EQUAL CREDITS';
}

function codesText(
  codes: readonly CodeBalance[],
  amount: FormatAmount,
  chart: Chart | undefined,
): string {
  const header = [
    'code',
    'accounts',
    'debits posted',
    'credits posted',
    'debits pending',
    'credits pending',
    ...(chart === undefined ? [] : ['name']),
  ];
  const lines = codes.map((sums) => [
    sums.code === 0 ? 'clearing' : `${sums.code}`,
    `${sums.accounts}`,
    ...COLUMNS.map((column) => amount(sums[column])),
    chart?.get(sums.code)?.name ?? '',
  ]);
  const total = [
    'total',
    `${codes.reduce((sum, { accounts }) => sum + accounts, 0)}`,
    ...COLUMNS.map((column) => amount(totalOf(codes, column))),
  ];
  return table([header, ...lines, total]);
}

/**
 * Formats the clearing balances between each pair of units, as the sender and the receiver have
 * booked them. They differ while transfers are in flight, because the receiver posts first.
 */
function pairsText(pairs: readonly ClearingPair[], amount: FormatAmount): string {
  const header = [
    'from',
    'to',
    'sender posted',
    'receiver posted',
    'sender pending',
    'receiver pending',
    'on their way',
  ];
  const rows = pairs.map((pair) => [
    `unit ${pair.fromUnitId}`,
    `unit ${pair.toUnitId}`,
    amount(pair.sentPosted),
    amount(pair.receivedPosted),
    amount(pair.sentPending),
    amount(pair.receivedPending),
    `${pair.crossings}`,
  ]);
  return table([header, ...rows]);
}
