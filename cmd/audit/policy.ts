import type { Command } from 'commander';
import type { EvenkeelClient } from '../../client/index.ts';
import { AuditCalls } from '../../server/audit/calls.ts';
import { fetchPolicy } from '../../tools/audit/policy-file.ts';
import { UserCalls } from '../../tools/cluster/user-calls.ts';
import { toJson } from '../../tools/terminal/show.ts';
import { type ConnectionFlags, withClient, withConnection } from '../cluster/connect.ts';
import { clientCredentials } from '../cluster/credentials.ts';

export function register(audit: Command): void {
  withConnection(audit.command('policy')).action((flags: ConnectionFlags) =>
    withClient(flags, (client) => print(client, flags)),
  );
}

async function print(client: EvenkeelClient, flags: ConnectionFlags): Promise<void> {
  const { servers } = await client.topology();
  const calls = new AuditCalls(new UserCalls(clientCredentials(flags)));
  try {
    const { notes, ...result } = await fetchPolicy(servers, (address) => calls.keys(address));
    for (const note of notes) console.error(note);
    process.stdout.write(flags.json === true ? `${toJson(result)}\n` : result.policy);
  } finally {
    calls.close();
  }
}
