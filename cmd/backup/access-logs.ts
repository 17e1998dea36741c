import { GrpcStatus } from '../../client/connection/call-end.ts';
import { addAccessLog } from '../../tools/backup/access-log.ts';
import type { Recipients } from '../../tools/backup/keys.ts';
import { type CallError, UserCalls } from '../../tools/cluster/user-calls.ts';
import { FailedError } from '../../tools/terminal/exit.ts';
import { listedServers } from '../access/log-sources.ts';
import { clientCredentials } from '../cluster/credentials.ts';
import { queryAll } from '../cluster/query-servers.ts';
import type { ServersFlags } from '../cluster/servers-flags.ts';
import type { BackupJob } from './backup-flags.ts';

/**
 * gRPC statuses that only cause a warning: a server that is down or not yet upgraded keeps its
 * access log files for a later backup run.
 */
const TRANSIENT: readonly number[] = [GrpcStatus.unavailable, GrpcStatus.unimplemented];

/**
 * Copies every server's finished access log files into the backup, and returns how many were added.
 * A failure is thrown only after all servers were tried, so that the rest can still free their
 * files.
 */
export async function addAccessLogs(
  { store, signal, onWarning }: BackupJob,
  recipients: Recipients | undefined,
  flags: ServersFlags,
): Promise<number> {
  const members = listedServers(await queryAll(flags));
  const calls = new UserCalls(clientCredentials(flags));
  const failures: string[] = [];
  let files = 0;
  for (const [id, address] of members) {
    try {
      files += await addAccessLog(store, recipients, { id, address, calls, signal });
    } catch (error) {
      const text = `the access log of server ${id} is not archived: ${(error as Error).message}`;
      if (TRANSIENT.includes((error as CallError).code)) onWarning(text);
      else failures.push(text);
    }
  }
  calls.close();
  signal.throwIfAborted();
  if (failures.length === 0) return files;
  throw new FailedError(`the cut is stored, but ${failures.join('; ')}`, {
    code: 'access_log_unread',
  });
}
