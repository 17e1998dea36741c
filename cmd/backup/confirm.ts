import { GrpcStatus } from '../../client/connection/call-end.ts';
import { AuditCalls } from '../../server/audit/calls.ts';
import { type CallError, UserCalls } from '../../tools/cluster/user-calls.ts';
import { addressesOf } from '../cluster/addresses.ts';
import { clientCredentials } from '../cluster/credentials.ts';
import type { ServersFlags } from '../cluster/servers-flags.ts';

/**
 * Reports to the cluster that its snapshot (cut) taken at `time` is now stored in a backup. Until
 * the cluster knows that, it can't archive (delete) the transfers that the snapshot covers. Tries
 * each server once, and only warns if all fail.
 */
export async function confirmCut(flags: ServersFlags, time: string): Promise<void> {
  const calls = new AuditCalls(new UserCalls(clientCredentials(flags)));
  let failure: CallError | undefined;
  for (const address of addressesOf(flags)) {
    failure = await calls.confirmBackup(address, time).then(
      () => undefined,
      // A cluster that still has a 0.4.0 server does not record backups.
      (error: CallError) => (error.code === GrpcStatus.unimplemented ? undefined : error),
    );
    if (failure === undefined) break;
  }
  calls.close();
  if (failure !== undefined)
    console.error(
      `the cut is stored, but the cluster was not told, so its transfers can't be archived until after the next backup run: ${failure.message}`,
    );
}
