import type { Command } from 'commander';
import type { ApprovedChange, EvenkeelClient } from '../../client/index.ts';
import { parseWhole, U32_MAX } from '../../tools/terminal/parse.ts';
import { printOut } from '../../tools/terminal/show.ts';
import { type ChangeFlags, MOVE_TIMEOUT_SECONDS, withChange } from '../cluster/change.ts';
import { type ConnectionFlags, withClient, withConnection } from '../cluster/connect.ts';
import { awaitAddition, awaitRemoval } from '../cluster/member.ts';
import { awaitRule } from '../cluster/survive.ts';
import { awaitFullReplicas, movesLeft } from '../cluster/unit-moves.ts';
import { watchCluster } from '../cluster/watch-cluster.ts';

/**
 * Default `--wait` of `access approve`. It is long because the servers carry out the approved
 * request before they respond. That may involve validating a request to archive old transfers, or
 * recording the balances of all units.
 */
const WAIT_SECONDS = 60;

/**
 * Adds `access approve` and `access reject`, with which a second person decides a pending request
 * under the four-eyes rule.
 */
export function register(access: Command): void {
  withChange(
    access.command('approve <number>'),
    'a change of servers or units has finished',
    MOVE_TIMEOUT_SECONDS,
    WAIT_SECONDS,
  ).action(approve);
  withConnection(access.command('reject <number>')).action(reject);
}

function approve(arg: string, flags: ChangeFlags): Promise<void> {
  const number = parseWhole('number', arg, U32_MAX, 1);
  return withClient(flags, async (client) => {
    const { text, change } = await client.approve(number);
    const after = change === undefined ? '' : `\n${await awaitChange(client, change, flags)}`;
    const done = change === undefined || flags.background !== true;
    printOut(
      flags,
      { number, text, done, ok: true },
      `request ${number} is carried out: ${text}${after}`,
    );
  });
}

/**
 * Waits for an approved cluster change to finish, as the command that requested it would have, and
 * returns a line that describes the outcome.
 */
async function awaitChange(
  client: EvenkeelClient,
  change: ApprovedChange,
  flags: ChangeFlags,
): Promise<string> {
  const { addedServerId, removedServerIds, keepers, survives, moves } = change;
  if (addedServerId !== 0) return (await awaitAddition(client, addedServerId, flags)).text;
  if (removedServerIds.length > 0) return awaitRemoval(client, removedServerIds, flags);
  if (keepers.length > 0) return awaitFullReplicas(client, keepers, flags);
  if (survives !== '') {
    const state = await awaitRule(client, survives, flags);
    return state === null
      ? "'evenkeel survive' shows how many units have switched"
      : 'all units have switched';
  }
  const unitIds = moves.map(({ unitId }) => unitId);
  const state = await watchCluster(client, flags, 'units move', movesLeft(change, unitIds));
  return state === null ? "'evenkeel status' shows the moves" : 'the replicas are in place';
}

function reject(arg: string, flags: ConnectionFlags): Promise<void> {
  const number = parseWhole('number', arg, U32_MAX, 1);
  return withClient(flags, async (client) => {
    const { text } = await client.reject(number);
    printOut(flags, { number, text, ok: true }, `request ${number} is dropped: ${text}`);
  });
}
