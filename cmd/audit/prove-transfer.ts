import type { Command } from 'commander';
import { findInBackup } from '../../tools/backup/find-transfer.ts';
import { MisuseError } from '../../tools/terminal/exit.ts';
import { parseId } from '../../tools/terminal/parse.ts';
import { onBackup } from '../backup/backup-flags.ts';
import { type IdentityFlags, identitiesIn, identityOption } from '../backup/key-flags.ts';
import {
  makeBundle,
  type PeriodFlags,
  periodOf,
  withExport,
  withNotes,
} from './export/export-flags.ts';

interface Flags extends PeriodFlags, IdentityFlags {
  readonly backup?: string;
}

export function registerTransfer(prove: Command): void {
  withExport(
    withNotes(prove.command('transfer <id> <folder>'))
      .option('--backup <place>', 'the backup in which to look for an archived transfer')
      .option('--from <point>', 'search the backup after this epoch, or from this time on')
      .option('--to <point>', 'search the backup up to and including this epoch or time')
      .addOption(identityOption()),
  ).action(proveTransfer);
}

/** The servers are asked first, so that the backup is read only for what they no longer have. */
async function proveTransfer(id: string, folder: string, flags: Flags): Promise<void> {
  const { backup } = flags;
  const transfer = parseId('id', id);
  if (backup === undefined && (flags.from ?? flags.to ?? flags.identity) !== undefined)
    throw new MisuseError('--from, --to and --identity are for the search in --backup');
  const search = { transfer, ...periodOf(flags), identities: await identitiesIn(flags) };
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
