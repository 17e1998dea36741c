import type { Command } from 'commander';
import { AuditCalls } from '../../server/audit/calls.ts';
import { UserCalls } from '../../tools/cluster/user-calls.ts';
import { FailedError } from '../../tools/terminal/exit.ts';
import { printOut } from '../../tools/terminal/show.ts';
import { withServers } from '../cluster/connect.ts';
import { clientCredentials } from '../cluster/credentials.ts';
import { NEW_POLICY_ADVICE } from '../cluster/policy-advice.ts';
import { queryAll, viewsOf } from '../cluster/query-servers.ts';
import type { ServersFlags } from '../cluster/servers-flags.ts';

/**
 * Timeout for rotating the keys that sign the audit logs. Within it, every audit log must get a
 * checkpoint that servers in 2 zones have signed.
 */
const ROTATION_MS_MAX = 60_000;

export function register(audit: Command): void {
  withServers(audit.command('rotate-keys')).action(rotateKeys);
}

/** Runs `audit rotate-keys`: sends the request to one server, which coordinates the rest. */
async function rotateKeys(flags: ServersFlags): Promise<void> {
  const address = await chooseServer(flags);
  const calls = new AuditCalls(new UserCalls(clientCredentials(flags)));
  try {
    const generation = await calls.rotateKeys(address, ROTATION_MS_MAX);
    const text = `line ${generation + 1} of the secret file signs from now on\n${NEW_POLICY_ADVICE}`;
    printOut(flags, { generation }, text);
  } catch (error) {
    throw new FailedError((error as Error).message, { cause: error });
  } finally {
    calls.close();
  }
}

/**
 * Picks the server to ask to rotate the audit logs' signing keys, and returns its address. It
 * prefers one that knows every unit's leader. Among those it prefers one that stores all units,
 * because in older releases only such a server can rotate keys.
 *
 * Only one server is asked, because a retry after an unknown outcome could rotate twice.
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
