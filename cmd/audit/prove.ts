import type { Command } from 'commander';
import type { BundleScope } from '../../ledger/audit/bundle/request.ts';
import { findInBackup } from '../../tools/backup/find-transfer.ts';
import { MisuseError } from '../../tools/terminal/exit.ts';
import { parseId } from '../../tools/terminal/parse.ts';
import { timeText } from '../../tools/terminal/time.ts';
import { onBackup } from '../backup/backup-flags.ts';
import { type NameFlags, parseAccount, withNameLedger } from '../ledger/account-arg.ts';
import { type IdentityFlags, identitiesIn, identityOption } from '../options/backup-keys.ts';
import {
  addNotesFlag,
  businessPeriod,
  type ExportFlags,
  flagPeriod,
  makeBundle,
  type PeriodFlags,
  parsePoint,
  sourceOf,
  withExport,
  withPeriod,
} from './export/export-flags.ts';
import type { ExportSource } from './export/export-source.ts';

interface AtFlags extends ExportFlags {
  readonly at?: string;
}

interface TransferFlags extends PeriodFlags, IdentityFlags {
  readonly backup?: string;
}

/**
 * Adds `audit prove`, whose subcommands export a small audit bundle that proves a single fact, such
 * as one transfer or one balance.
 */
export function register(audit: Command): void {
  const prove = audit.command('prove');
  registerTransfer(prove);
  withAt(withNameLedger(prove.command('balance <account> <folder>'))).action(proveBalance);
  withPeriod(withNameLedger(prove.command('statement <account> <folder>'))).action(
    (account: string, folder: string, flags: PeriodFlags & NameFlags) =>
      makeBundle(folder, flags, flagPeriod(flags), accountScope('account', account, flags)),
  );
  withAt(prove.command('trial-balance <folder>')).action(proveTrialBalance);
  withExport(prove.command('consistency <folder>')).action((folder: string, flags: ExportFlags) => {
    if (flags.since.length === 0)
      throw new MisuseError('--since is missing: give the file of an older checkpoint');
    return write(folder, flags, { kind: 'consistency' });
  });
}

function withAt(command: Command): Command {
  return withExport(command.option('--at <point>', 'an epoch, a day or a time (default: now)'));
}

function write(folder: string, flags: AtFlags, scope: BundleScope): Promise<void> {
  return makeBundle(folder, flags, periodAt(flags), () => scope);
}

function periodAt({ at }: AtFlags): ReturnType<typeof flagPeriod> {
  return { from: null, to: at === undefined ? null : parsePoint('--at', at, 'end') };
}

async function proveTrialBalance(folder: string, flags: AtFlags): Promise<void> {
  await write(folder, flags, { kind: 'trial-balance' });
  if ('timeNs' in (periodAt(flags).to ?? {}))
    console.error(
      "warning: these are the totals at the first seal after --at (a day ends in UTC), so they may include later bookings; for a business day's totals, use the working papers of 'audit export'",
    );
}

/**
 * Exports the proof of a balance. Only seals have balances, so for another moment it exports the
 * account's statement between the seals around it, from which the verifier computes the balance.
 */
async function proveBalance(
  account: string,
  folder: string,
  flags: AtFlags & NameFlags,
): Promise<void> {
  let { to } = periodAt(flags);
  const scope = await accountScope('balance', account, flags)(sourceOf(flags));
  if (flags.data === undefined)
    to = (await businessPeriod(scope, { ...flags, to: flags.at ?? '' })).to ?? to;
  if (to === null || 'epoch' in to)
    return makeBundle(folder, flags, { from: null, to }, () => scope);
  const verifyTo = timeText(to.timeNs);
  await makeBundle(folder, flags, { from: to, to }, () => ({ ...scope, kind: 'account' }), {
    verifyTo,
  });
  if (!flags.json)
    console.log(`the verifier shows the balance of that moment with --to ${verifyTo}`);
}

function accountScope(
  kind: 'account' | 'balance',
  text: string,
  { ledger }: NameFlags,
): (source: ExportSource) => Promise<Extract<BundleScope, { account: bigint }>> {
  const arg = parseAccount('account', text);
  return async (source) => ({ kind, account: await source.accountId(arg, ledger) });
}

function registerTransfer(prove: Command): void {
  withExport(
    addNotesFlag(prove.command('transfer <id> <folder>'))
      .option('--backup <place>', 'the backup in which to look for an archived transfer')
      .option('--from <point>', 'search the backup after this epoch, or from this time on')
      .option('--to <point>', 'search the backup up to and including this epoch or time')
      .addOption(identityOption()),
  ).action(proveTransfer);
}

/**
 * Exports the proof of one transfer. If the servers report it as archived and `--backup` is given,
 * finds its records in the backup and exports again with them.
 */
async function proveTransfer(id: string, folder: string, flags: TransferFlags): Promise<void> {
  const { backup } = flags;
  const transfer = parseId('id', id);
  if (backup === undefined && (flags.from ?? flags.to ?? flags.identity) !== undefined)
    throw new MisuseError('--from, --to and --identity are for the search in --backup');
  const search = { transfer, ...flagPeriod(flags), identities: await identitiesIn(flags) };
  const scopeOf = () => ({ kind: 'transfer', transfer }) as const;
  try {
    await makeBundle(folder, flags, { from: null, to: null }, scopeOf);
  } catch (error) {
    if (backup === undefined || !(error as Error).message.startsWith('archived: ')) throw error;
    const archived = await onBackup(backup, `searching ${backup}`, ({ store, signal, progress }) =>
      findInBackup({
        ...search,
        store,
        onProgress: (cut, cuts, path) => {
          signal.throwIfAborted();
          progress.update(`searching cut ${cut} of at most ${cuts}: ${path}`);
        },
      }),
    );
    await makeBundle(folder, flags, { from: null, to: null, archived }, scopeOf);
  }
}
