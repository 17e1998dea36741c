import type { Command } from 'commander';
import type { BundleScope } from '../../../ledger/audit/bundle/request.ts';
import { MisuseError } from '../../../tools/terminal/exit.ts';
import { parseId } from '../../../tools/terminal/parse.ts';
import {
  type ExportFlags,
  makeBundle,
  type PeriodFlags,
  parsePoint,
  periodOf,
  withExport,
  withPeriod,
} from './export-flags.ts';

interface AtFlags extends ExportFlags {
  readonly at?: string;
}

/** Adds `audit prove`, which makes a small bundle for one claim. */
export function register(audit: Command): void {
  const prove = audit.command('prove');
  withExport(prove.command('transfer <id> <folder>')).action(
    (id: string, folder: string, flags: ExportFlags) =>
      write(folder, flags, { kind: 'transfer', transfer: parseId('id', id) }),
  );
  withAt(prove.command('balance <account> <folder>')).action(
    (account: string, folder: string, flags: AtFlags) =>
      write(folder, flags, { kind: 'balance', account: parseId('account', account) }),
  );
  withPeriod(prove.command('statement <account> <folder>')).action(
    (account: string, folder: string, flags: PeriodFlags) => {
      const scope = { kind: 'account', account: parseId('account', account) } as const;
      return makeBundle(folder, flags, periodOf(flags), () => scope);
    },
  );
  withAt(prove.command('trial-balance <folder>')).action((folder: string, flags: AtFlags) =>
    write(folder, flags, { kind: 'trial-balance' }),
  );
  withExport(prove.command('consistency <folder>')).action((folder: string, flags: ExportFlags) => {
    if (flags.since.length === 0)
      throw new MisuseError('--since is missing: give the file of an older checkpoint');
    return write(folder, flags, { kind: 'consistency' });
  });
}

function withAt(command: Command): Command {
  return withExport(command.option('--at <point>', 'an epoch or a time (default: now)'));
}

function write(folder: string, flags: AtFlags, scope: BundleScope): Promise<void> {
  const to = flags.at === undefined ? null : parsePoint('--at', flags.at, 'end');
  return makeBundle(folder, flags, { from: null, to }, () => scope);
}
