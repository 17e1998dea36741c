import type { Command } from 'commander';
import type { BundleScope } from '../../../ledger/audit/bundle/request.ts';
import { MisuseError } from '../../../tools/terminal/exit.ts';
import { parseLedger } from '../../../tools/terminal/parse.ts';
import { parseAccount } from '../../ledger/account-arg.ts';
import { flagPeriod, makeBundle, type PeriodFlags, withPeriod } from './export-flags.ts';
import type { ExportSource } from './export-source.ts';

interface Flags extends PeriodFlags {
  readonly all?: true;
  readonly account?: string;
  readonly ledger?: string;
}

export function register(audit: Command): void {
  withPeriod(
    audit
      .command('export <folder>')
      .option('--all', 'everything (the default)')
      .option('--account <account>', 'one account with all its postings, by id or name')
      .option(
        '--ledger <ledger>',
        'one ledger, by number or currency; with --account NAME, the ledger in which to look up the name',
      ),
  ).action((folder: string, flags: Flags) =>
    makeBundle(folder, flags, flagPeriod(flags), (source) => scopeOf(flags, source)),
  );
}

async function scopeOf(
  { all, account, ledger }: Flags,
  source: ExportSource,
): Promise<BundleScope> {
  const arg = account === undefined ? undefined : parseAccount('--account', account);
  if (
    [all, arg, arg?.id === null ? undefined : ledger].filter((flag) => flag !== undefined).length >
    1
  ) {
    throw new MisuseError('--all, --account and --ledger exclude each other');
  }
  if (arg !== undefined) return { kind: 'account', account: await source.accountId(arg, ledger) };
  if (ledger === undefined) return { kind: 'all' };
  return { kind: 'ledger', ledger: parseLedger(await source.ledgers(), ledger).number };
}
