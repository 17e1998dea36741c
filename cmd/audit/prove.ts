import type { Command } from 'commander';
import type { BundleScope } from '../../ledger/audit/bundle/request.ts';
import { MisuseError } from '../../tools/terminal/exit.ts';
import { type NameFlags, parseAccount, withNameLedger } from '../ledger/account-arg.ts';
import {
  type ExportFlags,
  makeBundle,
  type PeriodFlags,
  parsePoint,
  periodOf,
  withExport,
  withPeriod,
} from './export/export-flags.ts';
import type { ExportSource } from './export/exported-from.ts';
import { registerTransfer } from './prove-transfer.ts';

interface AtFlags extends ExportFlags {
  readonly at?: string;
}

/** Adds `audit prove`, which makes a small bundle for one claim. */
export function register(audit: Command): void {
  const prove = audit.command('prove');
  registerTransfer(prove);
  withAt(withNameLedger(prove.command('balance <account> <folder>'))).action(
    (account: string, folder: string, flags: AtFlags & NameFlags) =>
      makeBundle(folder, flags, periodAt(flags), accountScope('balance', account, flags)),
  );
  withPeriod(withNameLedger(prove.command('statement <account> <folder>'))).action(
    (account: string, folder: string, flags: PeriodFlags & NameFlags) =>
      makeBundle(folder, flags, periodOf(flags), accountScope('account', account, flags)),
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
  return makeBundle(folder, flags, periodAt(flags), () => scope);
}

function periodAt({ at }: AtFlags): ReturnType<typeof periodOf> {
  return { from: null, to: at === undefined ? null : parsePoint('--at', at, 'end') };
}

function accountScope(
  kind: 'account' | 'balance',
  text: string,
  { ledger }: NameFlags,
): (source: ExportSource) => Promise<BundleScope> {
  const arg = parseAccount('account', text);
  return async (source) => ({ kind, account: await source.accountId(arg, ledger) });
}
