import type { Command } from 'commander';
import type { AccountQuery, Ledger } from '../../client/index.ts';
import { parseLedger, parseWhole } from '../../tools/terminal/parse.ts';
import { type TimeFlags, timesOf } from '../../tools/terminal/time.ts';
import { type UserDataFlags, userDataOf, withUserData } from './user-data.ts';

export interface FilterFlags extends TimeFlags, UserDataFlags {
  readonly ledger?: string;
  readonly code?: string;
  readonly reversed?: true;
  readonly limit: string;
}

/** Adds `--from` and `--to`, which select a time range. */
export function withTimes(command: Command): Command {
  return command
    .option(
      '--from <time>',
      'from this day or time, such as 2026-01-31 or 2026-01-31T12:00:00+08:00',
    )
    .option('--to <time>', 'up to and including this day or time');
}

/** Adds the options shared by `query transfers` and `query accounts`. */
export function withFilter(command: Command): Command {
  return withUserData(withTimes(command), 'with this user data')
    .option('--ledger <ledger>', 'only in this ledger, by number or currency')
    .option('--code <code>', 'only with this code')
    .option('--reversed', 'newest first')
    .option('--limit <n>', 'the maximum number of results', '100');
}

export function filterOf(
  flags: FilterFlags,
  ledgers: readonly Ledger[],
): AccountQuery & { readonly limit: number } {
  const { ledger, code } = flags;
  return {
    ...timesOf(flags),
    ...userDataOf(flags),
    ...(ledger === undefined ? {} : { ledger: parseLedger(ledgers, ledger).number }),
    ...(code === undefined ? {} : { code: parseWhole('--code', code, 65_535, 1) }),
    ...(flags.reversed === true ? { reversed: true } : {}),
    limit: parseLimit(flags.limit),
  };
}

export function parseLimit(text: string): number {
  return parseWhole('--limit', text, Number.MAX_SAFE_INTEGER, 1);
}

/**
 * Yields at most `limit` rows, and warns if there are more. To detect that, query one extra row,
 * with `overLimit(limit)` as the query's limit.
 */
export async function* upTo<Row>(limit: number, rows: AsyncIterable<Row>): AsyncGenerator<Row> {
  let count = 0;
  for await (const row of rows) {
    count += 1;
    if (count <= limit) yield row;
    else console.error(`warning: there are more than ${limit}; raise --limit to list them`);
  }
}

export function overLimit(limit: number, more = 1): number {
  return Math.min(limit + more, Number.MAX_SAFE_INTEGER);
}
