import type { Command } from 'commander';
import type { EraseNoteResult, EvenkeelClient } from '../../client/index.ts';
import { ERASED_IDS_MAX } from '../../server/core/limits.ts';
import { FailedError, MisuseError } from '../../tools/terminal/exit.ts';
import { formatId, parseId } from '../../tools/terminal/parse.ts';
import { toJson } from '../../tools/terminal/show.ts';
import { type ConnectionFlags, withClient, withConnection } from '../cluster/connect.ts';

const TEXTS: Readonly<Record<EraseNoteResult['status'], string>> = {
  erased: 'note erased',
  already_erased: 'note was erased before',
  no_note: 'has no note',
  not_found: 'not found',
  archived: 'archived: the servers keep no note of it, but the backup may',
};

export function register(program: Command): void {
  withConnection(program.command('note').command('erase <id...>')).action(
    (given: string[], flags: ConnectionFlags) => {
      if (given.length > ERASED_IDS_MAX) {
        throw new MisuseError(
          `${given.length} ids, at most ${ERASED_IDS_MAX}: erase the others with another command`,
        );
      }
      const ids = given.map((text) => parseId('id', text));
      return withClient(flags, (client) => erase(client, ids, flags));
    },
  );
}

async function erase(
  client: EvenkeelClient,
  ids: readonly bigint[],
  flags: ConnectionFlags,
): Promise<void> {
  const results = await client.eraseNotes(ids);
  for (const { id, status } of results) {
    const ok = status !== 'not_found' && status !== 'archived';
    console.log(
      flags.json ? toJson({ id, status, ok }) : `transfer ${formatId(id)}: ${TEXTS[status]}`,
    );
  }
  const missing = results.filter(({ status }) => status === 'not_found');
  if (missing.length === 0 && results.some(({ status }) => status === 'archived')) {
    const text =
      'archived notes are not erased: they stay in the backup for as long as their cuts do';
    throw new FailedError(text, { code: 'archived' });
  }
  if (missing.length === 0) return;
  throw new FailedError(
    `${missing.length} of ${ids.length} transfers do not exist, or not in the ledgers of your role compliance: check the ids`,
    { code: 'not_found' },
  );
}
