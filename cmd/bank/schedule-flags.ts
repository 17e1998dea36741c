// The options shared by `loan plan` and `loan open`. This file must not import the client, so that
// `loan plan` starts fast.

import type { Command } from 'commander';
import { parseDay } from '../../bank/basics/dates.ts';
import { BankError, renamed } from '../../bank/basics/error.ts';
import { INSTALMENTS_MAX, SIZED_OVER_MAX } from '../../bank/schedule/agreement.ts';
import type { NewSchedule } from '../../bank/schedule/plan.ts';
import { parseEvery } from '../../bank/schedule/text.ts';
import type { Ledger } from '../../client/index.ts';
import { MisuseError } from '../../tools/terminal/exit.ts';
import { parseAmount, parseWhole } from '../../tools/terminal/parse.ts';

export interface ScheduleFlags {
  readonly principal?: string;
  readonly start?: string;
  readonly firstDue?: string;
  readonly count?: string;
  readonly every?: string;
  readonly equalPrincipal?: true;
  readonly interestOnly?: string;
  readonly balloon?: string;
  readonly sizedOver?: string;
}

/** Adds the options that shape a loan's amortization schedule. */
export function withShape(command: Command): Command {
  return command
    .option('--first-due <date>', 'the first due day (default: one period after the start)')
    .option('--equal-principal', 'repay equal principal, in place of equal instalments')
    .option('--interest-only <n>', 'the number of initial instalments that pay only interest')
    .option('--balloon <amount>', 'principal that is due on top of the last instalment')
    .option(
      '--sized-over <n>',
      'calculate the instalment as if the loan ran for n periods; the principal left at the end is a balloon',
    );
}

/** The most decimal places that a currency may have. */
export const SCALE_MAX = 18;

export const COUNT = ['--count <n>', `the number of instalments, 1 to ${INSTALMENTS_MAX}`] as const;
export const EVERY = [
  '--every <time>',
  'the time between instalments, such as 1mo (or 1m), 2w or 14d',
] as const;

export function scheduleOf(flags: ScheduleFlags): NewSchedule {
  const { start, firstDue, count, every, interestOnly = '0', sizedOver } = flags;
  return {
    ...(start !== undefined && { start: parseDay('--start', start) }),
    ...(firstDue !== undefined && { firstDue: parseDay('--first-due', firstDue) }),
    count: parseWhole('--count', required('--count', count), INSTALMENTS_MAX, 1),
    ...parseEvery('--every', required('--every', every)),
    method: flags.equalPrincipal ? 'equal-principal' : 'equal-instalments',
    interestOnly: parseWhole('--interest-only', interestOnly, INSTALMENTS_MAX - 1),
    sizedOver:
      sizedOver === undefined ? 0 : parseWhole('--sized-over', sizedOver, SIZED_OVER_MAX, 2),
  };
}

export function amountsOf(
  { principal, balloon = '0' }: ScheduleFlags,
  ledger: Ledger,
): { principal: bigint; balloon: bigint } {
  return {
    principal: parseAmount(required('--principal', principal), ledger, '--principal'),
    balloon: parseAmount(balloon, ledger, '--balloon'),
  };
}

export function required(flag: string, text: string | undefined): string {
  if (text !== undefined) return text;
  throw new MisuseError(`${flag} is missing: a schedule needs --principal, --count and --every`);
}

/**
 * Rethrows an error. If it is the bank library's rejection of an input, the field name that begins
 * its message is replaced by the matching option, such as `rate:` by `--rate:`.
 */
export function withFlagName(error: unknown): never {
  if (
    !(error instanceof BankError) ||
    !['bad_input', 'loan_differs', 'deposit_differs'].includes(error.code)
  )
    throw error;
  throw renamed(error, (field) => {
    if (/^(borrower|customer|terms)$|\./.test(field)) return field;
    return `--${field === 'method' ? 'equal-principal' : field}`;
  });
}
