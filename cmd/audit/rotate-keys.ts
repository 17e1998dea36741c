import type { Command } from 'commander';
import { AuditCalls } from '../../server/audit/calls.ts';
import { UserCalls } from '../../tools/cluster/user-calls.ts';
import { FailedError } from '../../tools/terminal/exit.ts';
import { printOut } from '../../tools/terminal/show.ts';
import { withServers } from '../cluster/connect.ts';
import { credentialsOf } from '../cluster/credentials.ts';
import { queryAll, viewsOf } from '../cluster/query-servers.ts';
import type { ServersFlags } from '../cluster/servers-flags.ts';

/** Timeout of a key rotation, during which all audit logs must be sealed and signed in 2 zones. */
const ROTATION_MS_MAX = 60_000;

export function register(audit: Command): void {
  withServers(audit.command('rotate-keys')).action(rotateKeys);
}

/** Runs `audit rotate-keys`: sends the request to one server, which coordinates the rest. */
async function rotateKeys(flags: ServersFlags): Promise<void> {
  const address = await chooseServer(flags);
  const calls = new AuditCalls(new UserCalls(credentialsOf(flags)));
  try {
    const generation = await calls.rotateKeys(address, ROTATION_MS_MAX);
    const text = `line ${generation + 1} of the secret file signs from now on: give auditors what 'evenkeel audit policy' prints`;
    printOut(flags, { generation }, text);
  } catch (error) {
    throw new FailedError((error as Error).message, { cause: error });
  } finally {
    calls.close();
  }
}

/**
 * Returns the address of the server to ask for a key rotation. It prefers one that knows a leader
 * for every unit, and among those a full replica, because older releases let no other server
 * rotate. There is no failover, because a retry after an unknown outcome could rotate twice.
 */
async function chooseServer(flags: ServersFlags): Promise<string> {
  const results = await queryAll(flags);
  // Throws if no server responded.
  viewsOf(results);
  const views = results.filter((result) => 'topology' in result);
  const connected = views.filter(({ topology }) =>
    topology.units.every(({ leaderServerId }) => leaderServerId !== 0),
  );
  const full = connected.find(({ topology }) => topology.keepers.includes(topology.serverId));
  return (full ?? connected[0] ?? views[0]!).address;
}
