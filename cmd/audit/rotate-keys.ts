import type { Command } from 'commander';
import { AuditCalls } from '../../server/audit/calls.ts';
import { UserCalls } from '../../tools/cluster/user-calls.ts';
import { FailedError } from '../../tools/terminal/exit.ts';
import { toJson } from '../../tools/terminal/show.ts';
import { askAll, viewsOf } from '../cluster/ask-servers.ts';
import { type ServersFlags, withServers } from '../cluster/connect.ts';
import { credentialsOf } from '../cluster/credentials.ts';

/** All logs must be sealed and signed by two zones within this time. */
const ROTATION_MS_MAX = 60_000;

export function register(audit: Command): void {
  withServers(audit.command('rotate-keys')).action(rotateKeys);
}

/** Asks one server, which brings in the others. */
async function rotateKeys(flags: ServersFlags): Promise<void> {
  const address = await serverInTouch(flags);
  const calls = new AuditCalls(new UserCalls(credentialsOf(flags)));
  try {
    const generation = await calls.rotateKeys(address, ROTATION_MS_MAX);
    const text = `line ${generation + 1} of the secret file signs from now on: give auditors what 'evenkeel audit policy' prints`;
    console.log(flags.json ? toJson({ generation }) : text);
  } catch (error) {
    throw new FailedError((error as Error).message, { cause: error });
  } finally {
    calls.close();
  }
}

/**
 * Finds a server that is not cut off, if there is one. Keepers come first, for older releases let no
 * other do it. The call is never repeated at another server: after an unknown outcome that could
 * take a second key.
 */
async function serverInTouch(flags: ServersFlags): Promise<string> {
  const answers = await askAll(flags);
  // This fails if no server answers.
  viewsOf(answers);
  const views = answers.filter((answer) => 'topology' in answer);
  const inTouch = views.filter(({ topology }) =>
    topology.units.every(({ leaderServerId }) => leaderServerId !== 0),
  );
  const keeper = inTouch.find(({ topology }) => topology.keepers.includes(topology.serverId));
  return (keeper ?? inTouch[0] ?? views[0]!).address;
}
