import type { Command } from 'commander';
import type { EvenkeelClient } from '../../client/index.ts';
import { printOut, toJson } from '../../tools/terminal/show.ts';
import { type ConnectionFlags, withClient, withConnection } from '../cluster/connect.ts';
import { asList, type ListFlags } from '../options/list.ts';
import { register as approveAndReject } from './approval.ts';
import { register as grantAndRevoke } from './grant.ts';
import { caveats, grantsText, identityText, inForceText } from './grant-text.ts';
import { register as log } from './log.ts';

interface EnableFlags extends ConnectionFlags {
  readonly keepLocal?: true;
  readonly fourEyes?: true;
}

export function register(program: Command): void {
  const access = program.command('access');
  grantAndRevoke(access);
  withConnection(asList(access.command('list'))).action((flags: ConnectionFlags) =>
    withClient(flags, (client) => list(client, flags)),
  );
  withConnection(access.command('whoami')).action((flags: ConnectionFlags) =>
    withClient(flags, (client) => whoami(client, flags)),
  );
  withConnection(
    access
      .command('enable')
      .option('--keep-local', "grant all roles to plaintext callers on the servers' own machines")
      .option(
        '--four-eyes',
        'require a second person to approve changes of grants, servers, replicas and audit keys; cannot be undone',
      ),
  ).action((flags: EnableFlags) => withClient(flags, (client) => enable(client, flags)));
  approveAndReject(access);
  log(access);
}

async function list(client: EvenkeelClient, flags: ConnectionFlags & ListFlags): Promise<void> {
  const all = await client.grants();
  if (flags.jsonl) for (const grant of all.grants) console.log(toJson(grant));
  else printOut(flags, all, grantsText(all, await client.ledgers()));
}

async function whoami(client: EvenkeelClient, flags: ConnectionFlags): Promise<void> {
  const identity = await client.whoami();
  // Unlike `ledgers()`, `topology()` also works on a partitioned server.
  const { ledgers } = await client.topology();
  printOut(flags, identity, identityText(identity, ledgers));
}

async function enable(client: EvenkeelClient, flags: EnableFlags): Promise<void> {
  const { keepLocal = false, fourEyes = false } = flags;
  const { changed } = await client.enableRights({ keepLocal, fourEyes });
  // Now that access control is on, the caller may have no role that can list grants.
  const all = fourEyes ? await client.grants().catch(() => null) : null;
  const text = `${inForceText(fourEyes)}${changed ? '' : ', as before'}`;
  printOut(flags, { changed, ok: true }, [text, ...(all === null ? [] : caveats(all))].join('\n'));
}
