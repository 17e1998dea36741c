import { GrpcStatus } from '../../client/connection/call-end.ts';
import { addAccessLog } from '../../tools/backup/access-log.ts';
import type { Recipients } from '../../tools/backup/keys.ts';
import { type CallError, UserCalls } from '../../tools/cluster/user-calls.ts';
import { FailedError } from '../../tools/terminal/exit.ts';
import { membersOf } from '../access/log-sources.ts';
import { askAll } from '../cluster/ask-servers.ts';
import type { ServersFlags } from '../cluster/connect.ts';
import { credentialsOf } from '../cluster/credentials.ts';
import type { Work } from './backup-flags.ts';

/** A server that is down, or not upgraded yet, keeps its files for a later run. */
const PASSING: readonly number[] = [GrpcStatus.unavailable, GrpcStatus.unimplemented];

/** Gives the number of new files. One server's failure does not keep the others' logs full. */
export async function addAccessLogs(
  { store, signal, onWarning }: Work,
  recipients: Recipients | undefined,
  flags: ServersFlags,
): Promise<number> {
  const members = membersOf(await askAll(flags));
  const calls = new UserCalls(credentialsOf(flags));
  const failures: string[] = [];
  let files = 0;
  for (const [id, address] of members) {
    try {
      files += await addAccessLog(store, recipients, { id, address, calls, signal });
    } catch (error) {
      const text = `the access log of server ${id} is not archived: ${(error as Error).message}`;
      if (PASSING.includes((error as CallError).code)) onWarning(text);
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
