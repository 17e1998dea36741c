import type { Command } from 'commander';
import type { BundleScope } from '../../../ledger/audit/bundle/request.ts';
import { MisuseError } from '../../../tools/terminal/exit.ts';
import { parseId, parseLedger } from '../../../tools/terminal/parse.ts';
import { makeBundle, type PeriodFlags, periodOf, withPeriod } from './export-flags.ts';
import type { ExportSource } from './exported-from.ts';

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
      .option('--account <id>', 'one account with all its postings')
      .option('--ledger <ledger>', 'one ledger, a number or a currency'),
  ).action((folder: string, flags: Flags) =>
    makeBundle(folder, flags, periodOf(flags), (source) => scopeOf(flags, source)),
  );
}

async function scopeOf(
  { all, account, ledger }: Flags,
  source: ExportSource,
): Promise<BundleScope> {
  if ([all, account, ledger].filter((flag) => flag !== undefined).length > 1) {
    throw new MisuseError('--all, --account and --ledger exclude each other');
  }
  if (account !== undefined) return { kind: 'account', account: parseId('--account', account) };
  if (ledger === undefined) return { kind: 'all' };
  return { kind: 'ledger', ledger: parseLedger(await source.ledgers(), ledger).number };
}
