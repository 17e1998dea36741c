import type { Command } from 'commander';
import type { EraseNoteResult, EvenkeelClient } from '../../client/index.ts';
import { ERASED_IDS_MAX } from '../../server/core/limits.ts';
import { FailedError, MisuseError } from '../../tools/terminal/exit.ts';
import { addValue, formatId, parseId } from '../../tools/terminal/parse.ts';
import { toJson } from '../../tools/terminal/show.ts';
import { type ConnectionFlags, withClient, withConnection } from '../cluster/connect.ts';
import { identityOption, recipientOptions } from '../options/backup-keys.ts';
import type { EraseFlags, ErasureOutcome } from './with-backup.ts';

const TEXTS: Readonly<Record<EraseNoteResult['status'], string>> = {
  erased: 'note erased',
  already_erased: 'note was erased before',
  no_note: 'has no note',
  not_found: 'not found',
  archived: 'archived: the servers keep no note of it, and feeds are not told',
};

interface Flags extends ConnectionFlags, EraseFlags {
  readonly backup?: string;
}

export function register(program: Command): void {
  const command = program
    .command('note')
    .command('erase <id...>')
    .option('--backup <place>', 'also erase the notes in this backup, including archived notes')
    .option(
      '--former-cluster <id>',
      'accept a backup made under this cluster id, before a restore or promotion; repeatable',
      addValue,
    );
  for (const option of [identityOption(), ...recipientOptions()]) command.addOption(option);
  withConnection(command).action((given: string[], flags: Flags) => {
    const { backup, formerCluster, identity, recipient, recipientsFile } = flags;
    if (backup === undefined && (formerCluster ?? identity ?? recipient ?? recipientsFile))
      throw new MisuseError('--former-cluster, --identity and recipients need --backup');
    if (given.length > ERASED_IDS_MAX) {
      throw new MisuseError(
        `${given.length} ids, at most ${ERASED_IDS_MAX}: erase the others with another command`,
      );
    }
    const ids = given.map((text) => parseId('id', text));
    return withClient(flags, (client) => erase(client, ids, flags));
  });
}

async function erase(client: EvenkeelClient, ids: readonly bigint[], flags: Flags): Promise<void> {
  const { backup, json } = flags;
  const results: ErasureOutcome[] =
    backup === undefined
      ? await client.eraseNotes(ids)
      : await (await import('./with-backup.ts')).eraseWithBackup(client, ids, backup, flags);
  for (const { id, status, erasedInBackup } of results) {
    const ok = status !== 'not_found' && (status !== 'archived' || backup !== undefined);
    const there = `; ${erasedInBackup ? 'erased' : 'no text of your ledgers is left'} in ${backup}`;
    const text = `transfer ${formatId(id)}: ${TEXTS[status]}${(ok && backup) || erasedInBackup ? there : ''}`;
    console.log(json ? toJson({ id, status, ok, erasedInBackup }) : text);
  }
  const missing = results.filter(({ status }) => status === 'not_found');
  if (missing.length === 0 && !backup && results.some(({ status }) => status === 'archived')) {
    const text = 'only the backup has archived notes: give --backup to erase them there';
    throw new FailedError(text, { code: 'archived' });
  }
  if (missing.length === 0) return;
  throw new FailedError(
    `${missing.length} of ${ids.length} transfers do not exist, or are in ledgers where you do not have the role compliance: check the ids`,
    { code: 'not_found' },
  );
}
