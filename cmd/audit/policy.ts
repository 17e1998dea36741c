import { type ServiceError, status } from '@grpc/grpc-js';
import type { Command } from 'commander';
import type { EvenkeelClient } from '../../client/index.ts';
import { policyText } from '../../live/audit/policy-file.ts';
import { userChannels } from '../../live/cluster/user-channel.ts';
import { AuditCalls } from '../../server/node/audit/calls.ts';
import type { ServerKeys } from '../../server/node/audit/signing/signatures.ts';
import { FailedError } from '../../tools/terminal/exit.ts';
import { toJson } from '../../tools/terminal/show.ts';
import { type ConnectionFlags, withClient, withConnection } from '../cluster/connect.ts';
import { credentialsOf } from '../cluster/credentials.ts';

export function register(audit: Command): void {
  withConnection(
    audit
      .command('policy')
      .description('print whose signatures make the audit log valid, for auditors to keep'),
  ).action((flags: ConnectionFlags) => withClient(flags, (client) => print(client, flags)));
}

/**
 * A policy names the keys of all servers, or the command fails: the signature of a server that is
 * not named counts for nothing.
 */
async function print(client: EvenkeelClient, flags: ConnectionFlags): Promise<void> {
  const { servers } = await client.topology();
  const calls = new AuditCalls(userChannels(credentialsOf(flags)));
  try {
    const policy = await policyOf(servers, (address) => calls.keys(address));
    process.stdout.write(flags.json === true ? `${toJson({ policy })}\n` : policy);
  } finally {
    calls.close();
  }
}

/**
 * Zones come from the registry. Servers of one zone could otherwise claim different ones, and count
 * as two witnesses.
 */
export async function policyOf(
  servers: readonly { readonly id: number; readonly zone: string; readonly address: string }[],
  ask: (address: string) => Promise<ServerKeys>,
): Promise<string> {
  const keys = servers.map(async ({ id, zone, address }) => {
    try {
      return { ...(await ask(address)), serverId: id, zone };
    } catch (cause) {
      const { code, details = '' } = cause as Partial<ServiceError>;
      if (code === status.PERMISSION_DENIED) throw new FailedError(details, { cause });
      const text = `server ${id} at ${address} does not tell its key: ${(cause as Error).message}`;
      throw new FailedError(text, { cause });
    }
  });
  const all = await Promise.all(keys);
  const other = all.find(({ logKeys }) => logKeys.join() !== all[0]!.logKeys.join());
  // A single server could name a key of its own.
  if (other !== undefined) {
    const text = `server ${other.serverId} does not name the same keys of the logs as server ${all[0]!.serverId}: all need the same secret file`;
    throw new FailedError(text);
  }
  return policyText(all, '');
}
