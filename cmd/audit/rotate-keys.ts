import type { Command } from 'commander';
import { userChannels } from '../../live/cluster/user-channel.ts';
import { AuditCalls } from '../../server/node/audit/calls.ts';
import { FailedError } from '../../tools/terminal/exit.ts';
import { toJson } from '../../tools/terminal/show.ts';
import { askAll } from '../cluster/ask-servers.ts';
import { type ServersFlags, withServers } from '../cluster/connect.ts';
import { credentialsOf } from '../cluster/credentials.ts';
import { addressesOf } from '../cluster/servers.ts';

/** All logs must be sealed and signed by two zones within this time. */
const ROTATION_MS_MAX = 60_000;

export function register(audit: Command): void {
  withServers(
    audit
      .command('rotate-keys')
      .description('sign audit logs by the keys of the next line of the secret file from now on'),
  ).action(rotateKeys);
}

/** Asks one server, which brings in the others. */
async function rotateKeys(flags: ServersFlags): Promise<void> {
  const address = await serverInTouch(flags);
  const calls = new AuditCalls(userChannels(credentialsOf(flags)));
  try {
    const generation = await calls.rotateKeys(address, ROTATION_MS_MAX);
    const text = `line ${generation + 1} of the secret file signs from now on: give auditors what 'evenkeel audit policy' prints`;
    console.log(flags.json ? toJson({ generation }) : text);
  } catch (error) {
    // grpc-js has the server's own words in `details`.
    const { details, message } = error as Error & { details?: string };
    throw new FailedError(details ?? message, { cause: error });
  } finally {
    calls.close();
  }
}

/**
 * Finds a keeper that is not cut off, if there is one. The call itself is never repeated at another
 * server: after an unknown outcome that could take a second key.
 */
async function serverInTouch(flags: ServersFlags): Promise<string> {
  const inTouch = (await askAll(flags)).find((answer) => {
    if (!('topology' in answer)) return false;
    const { keepers, serverId, units } = answer.topology;
    const isKeeper = keepers.length === 0 || keepers.includes(serverId);
    return isKeeper && units.every(({ leaderServerId }) => leaderServerId !== 0);
  });
  return inTouch?.address ?? addressesOf(flags)[0]!;
}
